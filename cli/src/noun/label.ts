/** The generic `label` subcommand, which sets and removes labels. */
import { ResourceServiceService } from '@keelson/shared/api'
import { type ResourceName, requestFor, responseToJson } from '@keelson/shared/contract'
import { checkLabels } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import { labels as labelText } from '../output/index.ts'
import { outcomeView, type Resource } from '../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  parseLabel,
  type Verb,
} from '../verb/index.ts'
import { chosenNames, runForEachResource, selectionFlags } from './select.ts'

/** `label`: sets labels and removes them. */
export function labelVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { example, kind, label } = definition
  const { singular: noun } = kind
  return defineVerb({
    name: 'label',
    summary: 'set labels (key=value) and remove them (key-)',
    args: {
      name: optionalArguments(
        'resource names, followed by key=value to set a label or key- to remove one',
        noun,
      ),
    },
    flags: { ...selectionFlags, ...mutationFlags },
    examples: [
      `${noun} label ${example} tier=gold spare-`,
      `${noun} label -l tier=gold team=a --dry-run`,
    ],
    async run({ args, flags: { dryRun, selector }, session }) {
      const isChange = (word: string) => word.includes('=') || word.endsWith('-')
      const begin = args.name.findIndex(isChange)
      if (begin < 0) throw usageError(`missing changes: "${args.name.at(-1) ?? ''}" is not a label`)

      const changes = parseChanges(args.name.slice(begin))
      const given = args.name.slice(0, begin)
      const names = await chosenNames(session, definition, given, selector)
      const client = await session.client()
      await runForEachResource(session, names, async (name) => {
        if (label) return label(client, name, { ...changes, dryRun })

        const { updateLabels } = ResourceServiceService
        const request = requestFor(updateLabels, { kind: noun, name, dryRun, ...changes })
        const answer = await client.call(updateLabels, request)
        const text = labelText(answer.labels)
        const outcome = `${dryRun ? 'would have' : 'has'} ${text === '' ? 'no labels' : text}`
        return outcomeView(`${noun}/${name}`, outcome, responseToJson(updateLabels, answer))
      })
    },
  })
}

/** Raises INVALID_ARGUMENT for what is neither, and for a key that is both set and removed. */
export function parseChanges(changes: readonly string[]): {
  readonly setLabels: Record<string, string>
  readonly removeLabels: string[]
} {
  const removed = changes.filter((change) => !change.includes('=') && change.endsWith('-'))
  const set = changes.filter((change) => !removed.includes(change)).map(parseLabel)
  const removeLabels = removed.map((change) => change.slice(0, -1))
  const setLabels = Object.fromEntries(set)
  checkLabels({ ...setLabels, ...Object.fromEntries(removeLabels.map((key) => [key, ''])) })

  for (const key of removeLabels) {
    if (key in setLabels) throw usageError(`label ${key} is both set and removed`)
  }

  return { setLabels, removeLabels }
}
