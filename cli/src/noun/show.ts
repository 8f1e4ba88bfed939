/** The generic `show` subcommand, which prints the details of resources. */
import {
  contractOf,
  type MessageOf,
  type ResourceName,
  responseToJson,
} from '@keelson/shared/contract'
import { type Description, describe, type View } from '../output/index.ts'
import { listJson, type Resource, subjectOf } from '../resource/index.ts'
import { defineVerb, optionalArguments, type Session, type Verb } from '../verb/index.ts'
import { withArticle } from './article.ts'
import { chosenNames, getOne, selectionFlags } from './select.ts'

/** `show`: all there is to say about one, or about several. */
export function showVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { address, example, kind, resource, show = {} } = definition
  const { singular: noun } = kind
  const { items: field, list } = contractOf(resource)
  return defineVerb({
    name: 'show',
    aliases: ['describe'],
    summary: show.summary ?? `show ${withArticle(noun)}`,
    args: { name: optionalArguments(`one or more ${noun} names`, noun) },
    flags: { ...address?.flags, ...selectionFlags },
    examples: [
      ...(show.examples ?? [`${noun} show ${example}`]),
      `${noun} show ${example} -o yaml`,
      `${noun} show -l app=db`,
    ],
    async run({ args, flags, session }) {
      const names = await chosenNames(session, definition, args.name, flags.selector)
      const views: View[] = []
      const items: MessageOf<R>[] = []
      for (const name of names) {
        const { item, json } = await getOne<MessageOf<R>>(session, definition, name, flags)
        items.push(item)
        views.push(await detailOf(session, definition, item, json))
      }

      const [only] = views
      if (only && flags.selector === undefined && views.length === 1) return session.print(only)

      // Several are a list, which can be applied like one.
      const all = { [field]: items, nextPageToken: '', resourceVersion: 0n }
      await session.print({
        json: listJson(field, responseToJson(list, all)),
        names: views.flatMap((view) => view.names),
        human: (style) => views.map((view) => view.human(style)).join('\n'),
      })
    },
  })
}

async function detailOf<R extends ResourceName>(
  session: Session,
  { kind, show }: Resource<R>,
  item: MessageOf<R>,
  json: object,
): Promise<View> {
  const isForPeople = session.format === 'table' || session.format === 'wide'
  const plain = (to: Description, nowMs: number) => kind.describe(item, to, nowMs)
  const write = (isForPeople && (await show?.describe?.(session, item))) || plain
  return {
    json,
    names: [subjectOf(kind, item)],
    human({ nowMs, paint, wide }) {
      const description = describe(paint, wide)
      write(description, nowMs)
      return description.text()
    },
  }
}
