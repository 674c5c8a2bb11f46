/** `completion`: prints the completion script of a shell. */
import { Argument, type Command } from 'commander'
import { say } from '../output/terminal.ts'
import { commandTree } from './command-tree.ts'
import { type Shell, SHELL_SCRIPTS } from './shell-scripts.ts'

const EXAMPLES = `Examples:
  source <(dledger-cli completion bash)   in ~/.bashrc
  source <(dledger-cli completion zsh)    in ~/.zshrc, after compinit
  dledger-cli completion fish | source    in ~/.config/fish/config.fish
`

export function addCompletionCommand(program: Command): void {
  program
    .command('completion')
    .description('print the script that completes commands and options in bash, zsh or fish')
    .addArgument(new Argument('<SHELL>', 'the shell').choices(Object.keys(SHELL_SCRIPTS)))
    .addHelpText('before', EXAMPLES)
    .action((shell: Shell) => say(SHELL_SCRIPTS[shell](commandTree(program))))
}
