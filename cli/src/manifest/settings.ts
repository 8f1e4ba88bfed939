/** The `settings` section of a manifest: reads it, compares it with the cluster and exports it. */
import { SettingServiceService } from '@keelson/shared/api'
import { isMap } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import type { Session } from '../verb/index.ts'
import type { PlanSummary } from './plan.ts'
import { inFile, type SettingsSection } from './read.ts'

/** Values by setting name. */
export type SettingTexts = Readonly<Record<string, string>>

/** The difference between the settings in manifests and those of the cluster. */
export interface SettingsPlan {
  /** One for each setting in the manifests. */
  readonly summaries: readonly PlanSummary[]
  /** Undefined if nothing differs. */
  readonly changes?: SettingTexts | undefined
}

/** Compares by meaning, so "90m" equals "1h30m". INVALID_ARGUMENT for an invalid section. */
export async function planSettings(
  session: Session,
  sections: readonly SettingsSection[],
): Promise<SettingsPlan> {
  if (sections.length === 0) return { summaries: [] }

  const wanted = await normalize(session, sections)
  const client = await session.client()
  const { settings } = await client.call(SettingServiceService.getSettings, {})
  const summaries: PlanSummary[] = []
  let changes: SettingTexts | undefined
  for (const { name, value: before } of settings) {
    const after = wanted.get(name)
    const subject = `setting/${name}`
    if (after === before) {
      summaries.push({ subject, action: 'keep', differences: [] })
    } else if (after !== undefined) {
      summaries.push({
        subject,
        action: 'change',
        differences: [{ field: 'value', before, after }],
      })
      changes = { ...changes, [name]: after }
    }
  }

  return { summaries, changes }
}

async function normalize(
  session: Session,
  sections: readonly SettingsSection[],
): Promise<ReadonlyMap<string, string>> {
  const client = await session.client()
  const wanted = new Map<string, string>()
  for (const section of sections) {
    const { settings } = await client
      .call(SettingServiceService.checkSettings, { values: textsOf(section) })
      .catch((error: unknown) => {
        throw inFile(section.shown, error, 'setting')
      })

    for (const { name, value } of settings) {
      if (wanted.has(name)) throw usageError(`${section.shown}: setting/${name} is defined twice`)

      wanted.set(name, value)
    }
  }

  return wanted
}

/** Reads a mapping, or the list that `cluster settings show -o yaml` prints. */
function textsOf({ content, shown }: SettingsSection): SettingTexts {
  const mapping = Array.isArray(content)
    ? Object.fromEntries(content.map((item) => [item?.name, item?.value]))
    : (content ?? {})

  const isScalar = (value: unknown): boolean =>
    value === null || ['boolean', 'number', 'string'].includes(typeof value)
  if (!isMap(mapping) || !Object.values(mapping).every(isScalar)) {
    throw usageError(`${shown}: settings must map names to values, as in "vm.engine: libvirt"`)
  }

  return Object.fromEntries(
    Object.entries(mapping).map(([name, value]) => [name, String(value ?? '')]),
  )
}

/** The settings that differ from their defaults. */
export async function exportSettings(session: Session): Promise<SettingTexts> {
  const client = await session.client()
  const { settings } = await client.call(SettingServiceService.getSettings, {})
  const changed = settings.filter(({ defaultValue, value }) => value !== defaultValue)
  return Object.fromEntries(changed.map(({ name, value }) => [name, value]))
}
