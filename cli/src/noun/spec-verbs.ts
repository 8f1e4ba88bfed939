/** Generic `create` and `update` subcommands for resources whose spec comes entirely from flags. */
import { contractOf, type ResourceName } from '@keelson/shared/contract'
import { type Kind, outcomeView, requireResponseField, rowView } from '../resource/index.ts'
import {
  argument,
  defineVerb,
  type Flags,
  labels,
  mutationFlags,
  type Session,
  text,
  type Verb,
} from '../verb/index.ts'
import { updateIfSameSpec, type VersionedResource } from './update.ts'

/** What users read of a verb. */
interface Words {
  readonly summary: string
  readonly description: string
  readonly examples: readonly string[]
}

/** A resource whose spec is made of flags, and changed by the same ones. */
export interface SpecVerbs<T, Spec, Values> {
  readonly resource: ResourceName
  readonly kind: Kind<T>
  readonly flags: Flags
  /** What a new one begins with. */
  readonly empty: Spec
  /** The spec with what the flags say changed. Raises INVALID_ARGUMENT for what does not fit it. */
  changed(spec: Spec, flags: Values): Spec
  /** What a dry run reports about the result. */
  preview?(item: T): string
  readonly create: Words
  readonly update: Words
}

export function specVerbs<T extends object, Spec, Values>(
  of: SpecVerbs<T, Spec, Values>,
): readonly Verb[] {
  const { changed, empty, flags: specFlags, kind, resource } = of
  const { create, get, item, message, update } = contractOf(resource)
  const noun = kind.singular

  /** Answers have the resource in a field of its name. */
  const itemOf = <I>(answer: object) => (answer as Readonly<Record<string, I | undefined>>)[item]

  async function change(
    session: Session,
    method: NonNullable<typeof create>,
    request: { readonly name: string; readonly dryRun: boolean },
  ): Promise<void> {
    const client = await session.client()
    const one = itemOf<T>(await client.call(method, request))
    const json = { [item]: one && message.toJSON(one) }
    if (!request.dryRun) return session.print(rowView(kind, one, json))

    const outcome = method === create ? 'would be created' : 'would be changed'
    const preview = one && of.preview ? `: ${of.preview(one)}` : ''
    await session.print(outcomeView(`${noun}/${request.name}`, outcome + preview, json))
  }

  return [
    defineVerb({
      name: 'create',
      ...of.create,
      args: { name: argument(`name of the ${noun}`) },
      flags: {
        ...specFlags,
        tenant: text('name', 'owning tenant (default: none, owned by the administrator)', {
          complete: 'tenant',
        }),
        label: labels('labels to set; may be repeated'),
        ...mutationFlags,
      },
      async run({ args: { name }, flags, session }) {
        const { dryRun, label, tenant = '' } = flags
        const spec = changed(empty, flags as Values)
        await change(session, create!, {
          name,
          spec,
          labels: { ...label },
          dryRun,
          tenant,
        } as never)
      },
    }),
    defineVerb({
      name: 'update',
      ...of.update,
      args: { name: argument(`name of the ${noun}`, noun) },
      flags: { ...specFlags, ...mutationFlags },
      async run({ args: { name }, flags, session }) {
        const client = await session.client()
        const read = async () =>
          requireResponseField(
            itemOf<VersionedResource<Spec>>(await client.call(get, { name })),
            `${noun} "${name}"`,
          )

        const before = await read()
        const spec = changed(requireResponseField(before.spec, 'spec'), flags as Values)
        const request = { name, spec, dryRun: flags.dryRun }
        await updateIfSameSpec(before, read, (expectedResourceVersion) =>
          change(session, update!, { ...request, expectedResourceVersion } as never),
        )
      },
    }),
  ]
}
