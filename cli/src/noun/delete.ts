/** The generic `delete` subcommand: by name, or by selector after confirmation. */
import {
  contractOf,
  type MessageOf,
  type ResourceName,
  requestFor,
  responseToJson,
} from '@keelson/shared/contract'
import { usageError } from '../errors/index.ts'
import { deletionView, type Resource, subjectOf, type Values } from '../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  type Session,
  toggle,
  type Verb,
  waitFlags,
} from '../verb/index.ts'
import { withArticle } from './article.ts'
import { chosenNames, runForEachResource, selectionFlags } from './select.ts'

/** `delete`: by name, or by selector with confirmation. */
export function deleteVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { address, example, kind, remove = {}, wait } = definition
  const { singular: noun } = kind
  return defineVerb({
    name: 'delete',
    aliases: ['rm', ...(remove.alias ? [remove.alias] : [])],
    summary: remove.summary ?? `delete ${withArticle(noun)}`,
    ...(remove.description && { description: remove.description }),
    args: { name: optionalArguments(`one or more ${noun} names`, noun) },
    flags: {
      ...address?.flags,
      ...remove.flags,
      ...selectionFlags,
      ...mutationFlags,
      ...(wait && waitFlags),
      yes: toggle('with --selector: skip the confirmation prompt'),
    },
    examples: [
      ...(remove.examples ?? [`${noun} delete ${example}`]),
      `${noun} delete -l app=test --dry-run`,
    ],
    async run({ args, flags, session }) {
      remove.check?.(flags)
      const names = await chosenNames(session, definition, args.name, flags.selector)
      const isAsked = flags.selector !== undefined && names.length > 0
      if (isAsked && !flags.dryRun && !flags.yes) await askFor(session, definition, names)

      await runForEachResource(session, names, (name) => begin(session, definition, name, flags))
    },
  })
}

/** Asks for one to be deleted; what is returned waits until it is gone, if anybody is to. */
async function begin<R extends ResourceName>(
  session: Session,
  { address, kind, remove: removal = {}, resource, wait }: Resource<R>,
  name: string,
  values: Values,
) {
  const client = await session.client()
  const { item, remove } = contractOf(resource)
  if (!remove) throw new Error(`${resource} cannot be deleted`)

  const dryRun = values.dryRun === true
  const own = Object.keys(removal.flags ?? {}).map((flag) => [flag, values[flag]])
  const asked = {
    ...(address?.request(name, values) ?? { name }),
    dryRun,
    ...Object.fromEntries(own),
  }

  const answer = await client.call(remove, requestFor(remove, asked))
  const marked = (answer as Readonly<Record<string, MessageOf<R> | undefined>>)[item]
  const subject = marked === undefined ? `${kind.singular}/${name}` : subjectOf(kind, marked)
  const isGone = removal.isGone?.(values) === true
  const waits = wait !== undefined && values.wait === true && !dryRun && !isGone

  const viewOf = (last: object) => {
    const outcome = { dryRun, gone: waits || isGone || wait === undefined }
    const view = deletionView(subject, responseToJson(remove, { ...answer, ...last }), outcome)
    return removal.view?.(view, answer, values) ?? view
  }

  if (!waits || marked === undefined) return viewOf({})
  return async () => viewOf({ [item]: await wait(session, marked, 'gone') })
}

async function askFor<R extends ResourceName>(
  { terminal }: Session,
  { kind }: Resource<R>,
  names: readonly string[],
): Promise<void> {
  if (!terminal.ask) throw usageError('cannot ask for confirmation without a terminal; pass --yes')

  const lines = names.map((name) => `${kind.singular}/${name}\n`).join('')
  const answer = await terminal.ask(`${lines}Delete ${names.length} ${kind.plural}? [y/N] `)
  if (!/^y(es)?$/i.test(answer.trim())) throw usageError('nothing was deleted')
}
