/** `keelson export`: print the cluster's resources as a manifest for `apply`. */
import type { ObjectMeta } from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import { isCode } from '@keelson/shared/errors'
import { formatSize, localName } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import {
  desiredPart,
  exportSettings,
  MAX_MANIFEST_BYTES,
  type SettingTexts,
} from '../../manifest/index.ts'
import { isResourceNoun, listAll } from '../../noun/index.ts'
import { toYaml } from '../../output/index.ts'
import { type AnyResource, subjectOf, type Values } from '../../resource/index.ts'
import {
  defineVerb,
  type Noun,
  optionalArguments,
  type Session,
  text,
  type Verb,
} from '../../verb/index.ts'

interface Item {
  readonly meta: ObjectMeta
}

export const exportVerb = (nouns: readonly Noun[]): Verb =>
  defineVerb({
    name: 'export',
    summary: 'print resources as a manifest for apply',
    description:
      'Prints names, tenants, labels and specs, including cloud-init user data, and the ' +
      'cluster settings that differ from their defaults. Leaves out ' +
      'resources that Kubernetes manages or that are being deleted. An export is not a backup: ' +
      'it has no volume data, tokens or automatically assigned addresses.',
    args: {
      kinds: optionalArguments('kinds to export, such as vm, network or settings (default: all)'),
    },
    flags: {
      selector: text('selector', 'only resources with matching labels', { short: 'l' }),
      tenant: text('name', 'only resources that this tenant owns', { complete: 'tenant' }),
    },
    examples: ['export >cluster.yaml', 'export vm network -l app=shop', 'export -o json'],
    async run({ args: { kinds }, flags: { selector = '', tenant }, session }) {
      const found = new Map<AnyResource, Item[]>()
      for (const definition of await definitionsOf(nouns, kinds)) {
        const items = await exportable(session, definition, selector).catch((error: unknown) => {
          // A tenant exports the kinds that it may list.
          if (kinds.length === 0 && isCode(error, 'PERMISSION_DENIED')) return []
          throw error
        })

        const owned = items.filter(({ meta }) => tenant === undefined || meta.tenant === tenant)
        if (owned.length > 0) found.set(definition, owned)
      }

      const names = [...found].flatMap(([{ kind }, items]) =>
        items.map((one) => subjectOf(kind, one)),
      )

      const resources = Object.fromEntries(
        [...found].map(([definition, items]) => [
          contractOf(definition.resource).items,
          items.map((item) => manifestOf(definition, item, names)),
        ]),
      )

      const isFiltered = selector !== '' || tenant !== undefined
      const settings = isFiltered ? {} : await settingsOf(session, kinds)
      const settingNames = Object.keys(settings).map((name) => `setting/${name}`)
      const json = settingNames.length > 0 ? { settings, ...resources } : resources
      const yaml = await toYaml(json)
      await session.print({ json, names: [...settingNames, ...names], human: () => yaml })

      if (Buffer.byteLength(yaml) > MAX_MANIFEST_BYTES) {
        session.progress.warn(
          `apply reads files of up to ${formatSize(MAX_MANIFEST_BYTES)}; export by type or by label`,
        )
      }
    },
  })

async function settingsOf(session: Session, kinds: readonly string[]): Promise<SettingTexts> {
  if (kinds.length > 0) return kinds.includes('settings') ? exportSettings(session) : {}
  return exportSettings(session).catch((error: unknown) => {
    // Tenants may not read settings.
    if (isCode(error, 'PERMISSION_DENIED')) return {}
    throw error
  })
}

async function definitionsOf(
  nouns: readonly Noun[],
  kinds: readonly string[],
): Promise<AnyResource[]> {
  const known = new Map<string, AnyResource>()
  for (const noun of nouns.filter(({ resource }) => resource)) {
    const content = await noun.load()
    if (isResourceNoun(content) && content.definition.manifest) {
      known.set(noun.name, content.definition)
    }
  }

  const choices = [...known.keys(), 'settings']
  const unknown = kinds.find((kind) => !choices.includes(kind))
  if (unknown !== undefined) {
    throw usageError(`cannot export "${unknown}"`, `kinds: ${choices.join(', ')}`)
  }

  return kinds.length > 0 ? kinds.flatMap((kind) => known.get(kind) ?? []) : [...known.values()]
}

async function exportable(
  session: Session,
  { manifest, resource }: AnyResource,
  labelSelector: string,
): Promise<Item[]> {
  const { items } = await listAll<Item>(session, resource, { labelSelector })
  const current = ((await manifest?.current?.(session, items)) ?? items) as readonly Item[]

  return current.filter(
    ({ meta }) =>
      !meta.deletionRequestedAt && !meta.kubernetes && !manifest?.isInternal?.(meta.name),
  )
}

function manifestOf(definition: AnyResource, item: Item, exported: readonly string[]): Values {
  const json = contractOf(definition.resource).message.toJSON(item) as Record<string, Values>
  const { labels, name, tenant } = json.meta ?? {}
  const spec = { ...desiredPart(definition, json.spec) }

  // Cordoning is maintenance state, and a volume outlives the snapshot it was restored from.
  delete spec.schedulable

  const source = String(spec.sourceSnapshot).replace(/^\//, '')
  if (!exported.includes(`snapshot/${source}`)) delete spec.sourceSnapshot
  return {
    meta: { name: tenant ? localName(String(name)) : name, tenant, labels },
    spec: definition.manifest?.exported?.(spec) ?? spec,
  }
}
