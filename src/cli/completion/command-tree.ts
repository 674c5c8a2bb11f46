/** What a shell can complete, read from the command definitions. */
import { type Argument, type Command, Help, type Option } from 'commander'
import { programOptionsShown } from '../help/help-layout.ts'

/** Placeholders that stand for a path, such as the one in `--profile <FILE>`. */
const PATH_PLACEHOLDER = /\b(?:FILE|DIR|PATH)\b/

/** The value of an option or a positional argument. With no choices and no path, nothing is offered. */
export interface Value {
  readonly choices: readonly string[]
  readonly isPath: boolean
}

export interface OptionNode {
  /** With their dashes. */
  readonly flags: readonly string[]
  readonly description: string
  /** `undefined` unless the option requires a value. */
  readonly value: Value | undefined
}

export interface CommandNode {
  /** The words after the program's name. */
  readonly path: readonly string[]
  readonly name: string
  readonly description: string
  readonly options: readonly OptionNode[]
  /** What any of the positional arguments accepts. */
  readonly operand: Value
  readonly children: readonly CommandNode[]
}

/** The commands and options that the help shows. An alias is a command of its own. */
export function commandTree(command: Command, path: readonly string[] = []): CommandNode {
  const help = new Help()
  const visible = help.visibleCommands(command).filter((child) => command.commands.includes(child))
  return {
    path,
    name: path.at(-1) ?? '',
    description: oneLine(command.description()),
    options: (path.length === 0 ? programOptionsShown(command) : help.visibleOptions(command)).map(
      optionNode,
    ),
    operand: operandOf(command.registeredArguments),
    children: visible.flatMap((child) =>
      [child.name(), ...child.aliases()].map((name) => commandTree(child, [...path, name])),
    ),
  }
}

/** A command and all commands below it. */
export function allNodes(node: CommandNode): CommandNode[] {
  return [node, ...node.children.flatMap(allNodes)]
}

function optionNode({ short, long, flags, description, required, argChoices = [] }: Option): OptionNode {
  return {
    flags: [short, long].filter((flag) => flag !== undefined),
    description: oneLine(description),
    value: required ? { choices: argChoices, isPath: PATH_PLACEHOLDER.test(flags) } : undefined,
  }
}

function operandOf(operands: readonly Argument[]): Value {
  return {
    choices: operands.flatMap(({ argChoices }) => argChoices ?? []),
    isPath: operands.some((operand) => PATH_PLACEHOLDER.test(operand.name())),
  }
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ')
}
