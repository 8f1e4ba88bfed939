/** The generic `edit` subcommand, which opens a resource's manifest in an editor. */
import type { ObjectMeta } from '@keelson/shared/api'
import type { MessageOf, ResourceName } from '@keelson/shared/contract'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../errors/index.ts'
import { outcomeView, type Resource, subjectOf, type Values } from '../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  type Session,
  type Verb,
  waitFlags,
} from '../verb/index.ts'
import { withArticle } from './article.ts'
import { getOne } from './select.ts'

const HINT =
  '# Save to apply your changes, or leave the file unchanged to cancel. Removed fields are unset.\n'

/** `edit`: the resource as a file in an editor. */
export function editVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { address, example, kind } = definition
  const { singular: noun } = kind
  return defineVerb({
    name: 'edit',
    summary: `edit ${withArticle(noun)} in a text editor (EDITOR, VISUAL or vi)`,
    description: 'If the change is rejected, the editor reopens with the error as a comment.',
    args: { name: argument(`name of the ${noun}`, noun) },
    flags: { ...address?.flags, ...mutationFlags, ...waitFlags },
    examples: [`${noun} edit ${example}`, `${noun} edit ${example} --dry-run`],
    run: ({ args: { name }, flags, session }) => edit(session, definition, name, flags),
  })
}

async function edit<R extends ResourceName>(
  session: Session,
  definition: Resource<R>,
  name: string,
  values: Values,
): Promise<void> {
  const { terminal } = session
  const original = await readOne(session, definition, name, values)
  let text = HINT + original.text
  let refusal: KeelsonError | undefined
  for (;;) {
    const edited = await terminal.edit(text)
    if (edited === text || edited.trim() === '') {
      if (refusal) throw refusal
      return session.print(outcomeView(original.subject, 'was left as it was', {}))
    }

    try {
      return await save(session, definition, { edited, name, original, values })
    } catch (error) {
      // A script for an editor would do the same again.
      if (terminal.signal.aborted || !terminal.ask) throw error

      refusal = KeelsonError.from(error)
      const reason = [errorChain(refusal), ...refusal.details].join('\n').replace(/^/gm, '# ')
      text = `${HINT}#\n${reason}\n${edited.replace(/^(#.*\n)*/, '')}`
    }
  }
}

/** One as it is at present. */
interface Standing {
  readonly subject: string
  readonly tenant: string
  readonly text: string
}

async function readOne<R extends ResourceName>(
  session: Session,
  definition: Resource<R>,
  name: string,
  values: Values,
): Promise<Standing> {
  const { item } = await getOne<MessageOf<R>>(session, definition, name, values)
  const { manifestText } = await import('../manifest/index.ts')
  const text = await manifestText(definition, item as object)
  const tenant = (item as { readonly meta?: ObjectMeta }).meta?.tenant ?? ''
  return { subject: subjectOf(definition.kind, item), tenant, text }
}

interface Edited {
  readonly name: string
  readonly values: Values
  readonly original: Standing
  readonly edited: string
}

async function save<R extends ResourceName>(
  session: Session,
  definition: Resource<R>,
  { edited, name, original, values }: Edited,
): Promise<void> {
  const { applyPlans, localSubject, outcomeOf, parseManifests, planFor } = await import(
    '../manifest/index.ts'
  )

  const { kind, resource } = definition
  const noun = { name: kind.singular, resource }
  const [manifest, ...others] = await parseManifests(edited, 'the file', [noun])
  if (!manifest || others.length > 0) {
    throw usageError(`the file must contain exactly one ${kind.singular}`)
  }

  if ((await readOne(session, definition, name, values)).text !== original.text) {
    throw new KeelsonError(
      'ABORTED',
      `${kind.singular} "${name}" was modified while you were editing it`,
    )
  }

  const plan = await planFor(session, definition, manifest, { whole: true })
  if (
    localSubject(plan.subject) === localSubject(original.subject) &&
    plan.tenant !== original.tenant
  ) {
    throw usageError('meta.tenant: a resource cannot change its tenant')
  }

  if (plan.subject !== original.subject) throw usageError('meta.name: a resource cannot be renamed')

  const dryRun = values.dryRun === true
  await applyPlans(session, [plan], { dryRun, wait: values.wait === true })

  const outcome = outcomeOf(plan, dryRun).slice(plan.subject.length + 1)
  await session.print(outcomeView(plan.subject, outcome, { differences: plan.differences }))
}
