/** The completion script of each shell. A script holds the whole command tree, so the Tab key starts no process. */
import { allNodes, type CommandNode, type OptionNode, type Value } from './command-tree.ts'

export const SHELL_SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const

export type Shell = keyof typeof SHELL_SCRIPTS

function bashScript(root: CommandNode): string {
  return `# bash completion for dledger-cli

# Describes the command $1. Each entry of "values" is an option that takes a value; "@" stands for a path.
_dledger_cli_describe() {
  case $1 in
${allNodes(root).map(bashCase).join('\n')}
  esac
}

_dledger_cli() {
  local command='' commands options operand option='' offer word i
  local -A values
  _dledger_cli_describe ''
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    if [[ $option ]]; then
      # bash splits --flag=value into three words.
      [[ $word == = ]] || option=''
    elif [[ $word == -* ]]; then
      [[ \${values[$word]+set} ]] && option=$word
    elif [[ " $commands " == *" $word "* ]]; then
      command+=\${command:+ }$word
      _dledger_cli_describe "$command"
    fi
  done
  if [[ $option ]]; then
    offer=\${values[$option]}
  elif [[ $2 == -* ]]; then
    offer=$options
  else
    offer=\${commands:-$operand}
  fi
  COMPREPLY=()
  if [[ $offer == @ ]]; then
    compopt -o default
  else
    mapfile -t COMPREPLY < <(compgen -W "$offer" -- "$2")
  fi
}

complete -F _dledger_cli dledger-cli`
}

function bashCase({ path, children, options, operand }: CommandNode): string {
  const list = (words: readonly string[]): string => quoted(words.join(' '))
  const offer = ({ choices, isPath }: Value): string => list(isPath ? ['@'] : choices)
  const values = options.flatMap(({ flags, value }) =>
    value === undefined ? [] : flags.map((flag) => `[${flag}]=${offer(value)}`),
  )
  return `    ${list(path)})
      commands=${list(children.map(({ name }) => name))} operand=${offer(operand)}
      options=${list(options.flatMap(({ flags }) => flags))}
      values=(${values.join(' ')}) ;;`
}

function zshScript(root: CommandNode): string {
  return `#compdef dledger-cli

${allNodes(root).map(zshFunction).join('\n\n')}

# The file is either loaded from fpath as the function, or sourced.
if [[ $funcstack[1] == _dledger-cli ]]; then
  _dledger-cli "$@"
else
  compdef _dledger-cli dledger-cli
fi`
}

function zshFunction({ path, children, options, operand }: CommandNode): string {
  const name = ['_dledger-cli', ...path].join('_')
  const specs = (...operands: readonly string[]): string =>
    [...options.flatMap(zshOptionSpecs), ...operands].map((spec) => ` \\\n    ${quoted(spec)}`).join('')
  if (children.length === 0) return `${name}() {\n  _arguments${specs(`*:argument:${zshAction(operand)}`)}\n}`
  return `${name}() {
  local curcontext=$curcontext state state_descr line
  local -A opt_args
  local -a subcommands=(
${children.map((child) => `    ${quoted(`${child.name}:${child.description}`)}`).join('\n')}
  )
  _arguments -C${specs('1: :->command', '*:: :->rest')} && return
  case $state in
    command) _describe command subcommands ;;
    rest) (( $+functions[${name}_$words[1]] )) && ${name}_$words[1] ;;
  esac
}`
}

/** The `*` lets an option be repeated, which commander does not declare. */
function zshOptionSpecs({ flags, description, value }: OptionNode): string[] {
  const help = `[${description.replaceAll(/[\\[\]:]/g, '\\$&')}]`
  return flags.map((flag) =>
    value === undefined
      ? `${flag}${help}`
      : `*${flag}${flag.startsWith('--') ? '=' : '+'}${help}:value:${zshAction(value)}`,
  )
}

function zshAction({ choices, isPath }: Value): string {
  return isPath ? '_files' : `(${choices.join(' ')})`
}

function fishScript(root: CommandNode): string {
  const nodes = allNodes(root)
  const paths = nodes.slice(1).map(({ path }) => fishQuoted(path.join(' ')))
  const valued = root.options.flatMap(({ flags, value }) => (value === undefined ? [] : flags))
  return `# fish completion for dledger-cli

# Whether the command on the line is the one that the arguments name.
function __dledger_cli_is
    set -l paths ${paths.join(' ')}
    set -l path
    set -l previous ''
    for word in (commandline -opc)[2..-1]
        if not contains -- $previous ${valued.join(' ')}; and contains -- (string join -- ' ' $path $word) $paths
            set -a path $word
        end
        set previous $word
    end
    test "$path" = "$argv"
end

complete -c dledger-cli -e
complete -c dledger-cli -f
${nodes.flatMap(fishLines).join('\n')}`
}

function fishLines({ path, children, options, operand }: CommandNode): string[] {
  const offer = ({ choices, isPath }: Value): string =>
    isPath ? '-F' : `-f -a ${fishQuoted(choices.join(' '))}`
  const optionLine = ({ flags, description, value }: OptionNode): string =>
    [
      ...flags.map((flag) => (flag.startsWith('--') ? `-l ${flag.slice(2)}` : `-s ${flag.slice(1)}`)),
      ...(value === undefined ? [] : ['-r', offer(value)]),
      `-d ${fishQuoted(description)}`,
    ].join(' ')
  const condition = fishQuoted(['__dledger_cli_is', ...path].join(' '))
  return [
    ...children.map(({ name, description }) => `-a ${name} -d ${fishQuoted(description)}`),
    ...options.map(optionLine),
    ...(operand.isPath || operand.choices.length > 0 ? [offer(operand)] : []),
  ].map((line) => `complete -c dledger-cli -n ${condition} ${line}`)
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

function fishQuoted(text: string): string {
  return `'${text.replaceAll(/['\\]/g, '\\$&')}'`
}
