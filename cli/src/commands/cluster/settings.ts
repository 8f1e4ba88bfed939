/** `keelson cluster settings`: shows and changes the cluster settings. */
import { GetSettingsResponse, type Setting, SettingServiceService } from '@keelson/shared/api'
import { suggestion } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { type Column, renderTable, type View } from '../../output/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  restArguments,
  type Session,
  type VerbGroup,
} from '../../verb/index.ts'

type Assignment = readonly [name: string, value: string]

const COLUMNS: readonly Column<Setting>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'VALUE', cell: ({ value }) => value },
  { title: 'DEFAULT', cell: ({ defaultValue }) => defaultValue },
  { title: 'DESCRIPTION', cell: ({ description }) => description },
  { title: 'ACCEPTS', cell: ({ accepts }) => accepts, wide: true },
]

const show = defineVerb({
  name: 'show',
  summary: 'show cluster settings and their defaults',
  args: { names: optionalArguments('settings to show (default: all)') },
  examples: ['cluster settings show -o wide', 'cluster settings show vm.engine -o json'],
  async run({ args: { names }, session }) {
    const client = await session.client()
    const { settings } = await client.call(SettingServiceService.getSettings, {})
    const known = settings.map(({ name }) => name)
    const unknown = names.find((name) => !known.includes(name))
    if (unknown !== undefined) {
      throw usageError(`unknown setting "${unknown}"${suggestion(unknown, known)}`)
    }

    const shown = settings.filter(({ name }) => names.length === 0 || names.includes(name))
    await session.print(settingsView(shown))
  },
})

const set = defineVerb({
  name: 'set',
  summary: 'change cluster settings',
  description: 'If one value is refused, no setting is changed.',
  args: { settings: restArguments('settings to change, as name=value') },
  flags: mutationFlags,
  examples: [
    'cluster settings set replication.heal-after=30m vm.cpu-model=baseline',
    'cluster settings set node.offline-after=20s --dry-run',
  ],
  run: ({ args, flags, session }) =>
    update(session, args.settings.map(parseAssignment), flags.dryRun),
})

const reset = defineVerb({
  name: 'reset',
  summary: 'restore the defaults of cluster settings',
  args: { names: restArguments('settings to reset') },
  flags: mutationFlags,
  examples: [
    'cluster settings reset replication.heal-after',
    'cluster settings reset vm.engine --dry-run',
  ],
  run({ args, flags, session }) {
    const assignments = args.names.map((name): Assignment => [name, ''])
    return update(session, assignments, flags.dryRun)
  },
})

function parseAssignment(text: string): Assignment {
  const [, name, value] = /^([^=]+)=(.+)$/.exec(text) ?? []
  if (name && value) return [name, value]
  throw usageError(
    `"${text}" is not name=value`,
    'to restore a default: keelson cluster settings reset NAME',
  )
}

async function update(
  session: Session,
  assignments: readonly Assignment[],
  dryRun: boolean,
): Promise<void> {
  const values = Object.fromEntries(assignments)
  const conflict = assignments.find(([name, value]) => values[name] !== value)
  if (conflict) throw usageError(`setting ${conflict[0]} is given twice`)

  const client = await session.client()
  const { settings } = await client.call(SettingServiceService.updateSettings, { values, dryRun })
  await session.print(settingsView(settings))

  if (dryRun) {
    session.progress.note('Dry run: nothing was changed.')
  } else if ('network.transit-encryption' in values) {
    session.progress.note('Nodes switch one at a time: keelson cluster transit-encryption show')
  }
}

function settingsView(settings: Setting[]): View {
  return {
    json: GetSettingsResponse.toJSON({ settings }),
    names: settings.map(({ name }) => `setting/${name}`),
    human: (style) => renderTable(COLUMNS, settings, style),
  }
}

export const settings: VerbGroup = {
  name: 'settings',
  summary: 'manage cluster settings: show, set, reset',
  verbs: [show, set, reset],
}
