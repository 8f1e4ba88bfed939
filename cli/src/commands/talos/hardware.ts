/** `keelson talos hardware show`: show the hardware of a Talos node that has no agent. */
import { hardwareInventoryCodec, hardwareInventoryToJson } from '@keelson/shared/codec'
import { SECTION_NAMES } from '@keelson/shared/model'
import { describe } from '../../output/index.ts'
import {
  queryTalos,
  readTalosConfig,
  readTalosconfigFile,
  talosInventory,
} from '../../talos/index.ts'
import { choices, defineVerb, text } from '../../verb/index.ts'
import { describeHardware } from '../node/hardware/index.ts'

/** `talos hardware show`. */
export const hardware = defineVerb({
  name: 'show',
  summary: 'show the hardware of a Talos node that has no agent',
  description:
    'Queries the Talos API directly; the role os:reader is enough and no coordinator is ' +
    'needed. The report has the format of node hardware show and lists the fields that Talos does ' +
    'not provide. --context selects a talosconfig context.',
  flags: {
    talosconfig: text('file', 'talosconfig file (default: TALOSCONFIG or ~/.talos/config)', {
      complete: 'file',
    }),
    node: text('address', 'Talos node to query, unless the context has exactly one'),
    section: choices(SECTION_NAMES, 'only these sections; may be repeated'),
  },
  examples: [
    'talos hardware show --talosconfig talosconfig --node 10.0.0.5',
    'talos hardware show --context rack-a --node 10.0.0.5 --section disks',
    'talos hardware show --node 10.0.0.5 -o json',
  ],
  async run({ flags, session }) {
    const { context, terminal, timeoutMs } = session
    const config = await readTalosconfigFile(session, flags.talosconfig)
    const target = readTalosConfig(config, { context, node: flags.node })
    const startedAt = terminal.clock.now()
    const answers = await queryTalos(target, { timeoutMs, signal: terminal.signal })
    const whole = talosInventory(answers, { startedAt, collectedAt: terminal.clock.now() })
    const wanted = (name: string) =>
      flags.section.length === 0 || flags.section.some((section) => section === name)

    const inventory = { ...whole, sections: whole.sections.filter(({ name }) => wanted(name)) }
    await session.print({
      json: hardwareInventoryToJson(inventory),
      names: inventory.sections.map(({ name }) => `${inventory.node}/${name}`),
      human({ paint, wide, nowMs }) {
        const description = describe(paint, wide)
        const report = hardwareInventoryCodec.write(inventory)
        describeHardware(report, undefined, description, { wide, nowMs })
        return description.text()
      },
    })
  },
})
