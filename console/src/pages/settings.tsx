/** The page that shows and changes the cluster settings. */
import type { Setting } from '@keelson/shared/model'
import { getSettings, updateSettings } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Action, ActionButtons } from '../actions/index.ts'
import { type Column, CopyCommand, QueryView, Section, Table } from '../components/index.ts'
import { type Named, useQuery } from '../data/index.ts'

type Row = Setting & Named

const CHANGE: Action<Row> = {
  title: 'Change',
  done: 'changed',
  method: 'UpdateSettings',
  isForOne: true,
  fieldsOf: (rows) =>
    rows.map(({ accepts, choices, defaultValue, value }) => ({
      name: 'value',
      label: 'Value',
      kind: choices.length > 0 ? 'choice' : 'text',
      options: choices,
      initial: value,
      required: true,
      hint: `Accepts ${accepts} (default: ${defaultValue}).`,
    })),
  async run({ name }, { value = '' }, { send }) {
    const { settings } = await send(updateSettings, { values: { [name]: value } })
    return `set to ${settings[0]?.value}`
  },
}

const COLUMNS: readonly Column<Row>[] = [
  ['Name', ({ name }) => name, 'strong'],
  ['Value', ({ defaultValue, value }) => (value === defaultValue ? value : <b>{value}</b>)],
  ['Default', ({ defaultValue }) => defaultValue],
  ['Description', ({ description }) => description],
  ['Actions', (row) => <ActionButtons actions={[CHANGE]} rows={[row]} noun="setting" small />],
]

export function Settings(): JSX.Element {
  const answer = useQuery(getSettings, {}, { on: ['cluster', 'settings'] })
  return (
    <div class="page">
      <header class="title">
        <h1>Settings</h1>
        <span class="acts">
          <CopyCommand command="keelson cluster settings show" />
        </span>
      </header>
      <div class="grid">
        <QueryView of={answer}>
          {({ settings }) => (
            <Section title="Cluster settings">
              <Table
                caption="Cluster settings"
                columns={COLUMNS}
                rows={settings.map((setting) => ({ ...setting, meta: { name: setting.name } }))}
              />
            </Section>
          )}
        </QueryView>
      </div>
    </div>
  )
}
