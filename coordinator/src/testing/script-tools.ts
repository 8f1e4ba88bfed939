/** Parses arguments, submits changes and prints results for the commands of golden test scripts. */
import { type ObservedState, RACK_LABEL } from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { type Command, operationsDueAfterReport } from '../kinds/index.ts'
import { showDecision, showPlacement } from './show.ts'
import type { Fields, World } from './world.ts'

/** What a line of a script does; `words` are those after the verb. */
export type Verb = (world: World, command: ScriptCommand, words: readonly string[]) => string

/** Decides a command and shows what it did; of a dry run, where things would go. */
export function submit<T extends Command['type']>(
  world: World,
  type: T,
  subject: string,
  fields: Fields<T>,
): string {
  const command = { type, stamp: world.stamp(subject), ...fields } as unknown as Command
  const decision = world.decide(command)
  return command.dryRun ? showPlacement(decision) : showDecision(decision, world.state)
}

/** Records a report as dispatch does: with the steps of operations that it makes due. */
export function recordReport(world: World, node: string, observed: ObservedState): string {
  const lines = [submit(world, 'RecordObserved', node, { node, observed })]
  for (const name of operationsDueAfterReport(world.state, observed)) {
    lines.push(...stepOperation(world, name))
  }

  return lines.join('\n')
}

/** Takes the next step of an operation; shows what it did, and nothing if it was not due. */
export function stepOperation(world: World, name: string): string[] {
  const stamp = world.stamp(`advance ${world.state.operations.get(name)?.subject}`)
  const decision = world.decide({ type: 'AdvanceOperation', stamp, name })
  if (decision.writes.length === 0) return []

  const { kind, subject, waiting } = world.state.operations.get(name)!
  const wait = waiting && decision.writes.length === 1 ? ` waits for ${waiting.reason}` : ''
  return [
    `then ${kind} ${subject}${wait}`,
    ...showDecision(decision, world.state).split('\n').slice(1),
  ]
}

/** The parts of a text with commas. */
export function list(text: string | undefined): string[] {
  return text === undefined || text === '' ? [] : text.split(',')
}

/** Labels from texts such as "tier=gold". */
export function pairs(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    texts.map((text) => {
      const [key = '', value = ''] = text.split('=')
      return [longKey(key), value]
    }),
  )
}

/** Scripts say "rack" for the label racks have. */
export function longKey(key: string): string {
  return key === 'rack' ? RACK_LABEL : key
}
