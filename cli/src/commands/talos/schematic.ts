/** `keelson talos schematic render`: print the Image Factory schematic for the chosen features. */
import { IMAGE_FACTORY, schematicOf, talosPatch } from '../../talos/index.ts'
import { defineVerb, texts } from '../../verb/index.ts'
import { featureFlags, readFeatures } from './features.ts'

/** `talos schematic render`. */
export const schematic = defineVerb({
  name: 'render',
  summary: 'print the Image Factory schematic with the extensions that the agent needs',
  description:
    'Upload the schematic to the Image Factory, and pass its ID to talos patch render or talos ' +
    'upgrade. -o name prints only the ID. The command itself uses no network.',
  flags: {
    kind: featureFlags.kind,
    replicated: featureFlags.replicated,
    extension: texts('name', 'add an extension, such as siderolabs/intel-ucode; may be repeated'),
  },
  examples: [
    'talos schematic render --kind LVM_THIN --replicated > schematic.yaml',
    'talos schematic render --kind LVM_THIN --replicated --extension siderolabs/intel-ucode -o name',
  ],
  async run({ flags, session }) {
    const { extensions } = talosPatch(await readFeatures(session, flags))
    const { content, id, yaml } = schematicOf([...extensions, ...flags.extension])
    const upload = `curl --data-binary @schematic.yaml https://${IMAGE_FACTORY}/schematics`
    await session.print({
      json: content,
      names: [id],
      human: () => `# ID: ${id}\n# ${upload}\n${yaml}`,
    })
  },
})
