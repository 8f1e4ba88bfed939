/** The generic `wait` subcommand: blocks until resources reach a state. */
import {
  contractOf,
  type MessageOf,
  type ResourceName,
  responseToJson,
} from '@keelson/shared/contract'
import { ifFound } from '@keelson/shared/errors'
import type { View } from '../output/index.ts'
import { outcomeView, type Resource, rowView } from '../resource/index.ts'
import { choice, defineVerb, optionalArguments, type Session, type Verb } from '../verb/index.ts'
import { withArticle } from './article.ts'
import { chosenNames, getOne, runForEachResource, selectionFlags } from './select.ts'

/** `wait`, for a definition with `wait`. */
export function waitVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { address, example, kind, resource, states, wait } = definition
  const { singular: noun } = kind
  const choices = states ? Object.keys(states) : ['ready', 'deleted']
  const usual = choices[0]!

  async function reach(
    session: Session,
    initial: MessageOf<R>,
    state: string,
  ): Promise<MessageOf<R>> {
    const own = states?.[state]
    return own
      ? own(session, initial)
      : wait!(session, initial, state === 'deleted' ? 'gone' : 'ready')
  }

  return defineVerb({
    name: 'wait',
    summary: `wait until ${withArticle(noun)} is ${choices.slice(0, -1).join(', ')} or deleted`,
    description: 'Exits with 5 if --timeout passes first.',
    args: { name: optionalArguments(`one or more ${noun} names`, noun) },
    flags: {
      ...address?.flags,
      for: {
        ...choice(choices, `${choices.join(', ')} (default: ${usual})`),
        placeholder: 'state',
      },
      ...selectionFlags,
    },
    examples: [`${noun} wait ${example} --timeout 5m`, `${noun} wait ${example} --for deleted`],
    async run({ args, flags, session }) {
      const state = flags.for ?? usual
      const names = await chosenNames(session, definition, args.name, flags.selector)
      const { get, item: field } = contractOf(resource)

      await runForEachResource(session, names, async (name): Promise<View> => {
        const reading = getOne<MessageOf<R>>(session, definition, name, flags)
        if (state === 'deleted') {
          const found = await ifFound(reading)
          if (found) await reach(session, found.item, state)
          return outcomeView(`${noun}/${name}`, 'is gone', {})
        }

        const item = await reach(session, (await reading).item, state)
        return rowView(kind, item, responseToJson(get, { [field]: item }))
      })
    },
  })
}
