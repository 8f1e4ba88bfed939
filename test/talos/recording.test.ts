/** The fake Talos API follows the recordings of the real one. */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { schematicOf } from '../../cli/src/talos/index.ts'
import { unpublishedFields } from './definitions.ts'
import { createFakeNode } from './fake-node.ts'
import { GUEST_ADDRESS, GUEST_VERSION, INSTALLER } from './guest/config.ts'
import { startFakeTalos } from './machine-api.ts'
import { diskUsages, probeApi } from './probes.ts'
import { readRecordedAnswers, readRecordedResources } from './recording.ts'
import { createWorkstation } from './workstation.ts'

const GUEST = { hostname: 'guest', version: GUEST_VERSION, schematic: schematicOf([]).id }

it('the fake Talos API gives each role the answers that were recorded from the real API', async () => {
  const node = createFakeNode(GUEST_ADDRESS, GUEST)
  using talos = await startFakeTalos([node])
  talos.images.set(INSTALLER, node)
  const answers = await probeApi(async (role) => {
    talos.role = role
    return talos.talosconfig
  })

  expect(answers).toEqual(await readRecordedAnswers())
})

it("the fake Talos API supports every field of a real node's recorded resources, and they yield a hardware report", async () => {
  const resources = await readRecordedResources()
  expect(resources.flatMap(({ metadata, spec }) => unpublishedFields(metadata.type, spec))).toEqual(
    [],
  )

  const sysroot = join(import.meta.dirname, '../../agent/src/hardware/fixtures/r660-2s')
  const node = createFakeNode(GUEST_ADDRESS, { ...GUEST, hardware: { resources, sysroot } })
  using talos = await startFakeTalos([node])
  await using keelson = await createWorkstation(talos.talosconfig)
  const report = JSON.parse(await keelson.ok('talos hardware show -o json'))
  expect(diskUsages(report)).toEqual({ vda: 'OS', vdb: undefined })
})
