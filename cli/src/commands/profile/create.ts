/** `keelson profile create` and `update`: store a hardware profile from a file. */
import {
  CreateHardwareProfileResponse,
  HardwareProfileServiceService,
  UpdateHardwareProfileResponse,
} from '@keelson/shared/api'
import { profileSpecCodec } from '@keelson/shared/codec'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'
import { readProfileFile } from './read.ts'

/** `profile create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a hardware profile from a file',
  description:
    'Nodes are not affected until you assign the profile with profile apply. Use profile test ' +
    'to compare nodes with the file first.',
  args: { file: argument('YAML file', 'file') },
  flags: mutationFlags,
  examples: ['profile create rack-a.yaml', 'profile create rack-a.yaml --dry-run'],
  async run({ args: { file }, flags: { dryRun }, session }) {
    const { labels, name, spec } = await readProfileFile(session, file)
    const client = await session.client()
    const response = await client.call(HardwareProfileServiceService.createHardwareProfile, {
      name,
      dryRun,
      labels: { ...labels },
      spec: profileSpecCodec.write(spec),
    })

    const outcome = dryRun ? 'would be created' : 'created'
    const json = CreateHardwareProfileResponse.toJSON(response)
    await session.print(outcomeView(`profile/${name}`, outcome, json))
  },
})

/** `profile update`. */
export const update = defineVerb({
  name: 'update',
  summary: 'update a hardware profile from a file',
  description: 'Nodes that use the profile are checked against it immediately.',
  args: { file: argument('YAML file; its name field selects the profile', 'file') },
  flags: mutationFlags,
  examples: ['profile update rack-a.yaml', 'profile update rack-a.yaml --dry-run'],
  async run({ args: { file }, flags: { dryRun }, session }) {
    const { name, spec } = await readProfileFile(session, file)
    const client = await session.client()
    const response = await client.call(HardwareProfileServiceService.updateHardwareProfile, {
      name,
      dryRun,
      expectedResourceVersion: 0n,
      spec: profileSpecCodec.write(spec),
    })

    const version = response.hardwareProfile?.meta?.generation
    const outcome = dryRun ? `would have version ${version}` : `has version ${version}`
    const json = UpdateHardwareProfileResponse.toJSON(response)
    await session.print(outcomeView(`profile/${name}`, outcome, json))
  },
})
