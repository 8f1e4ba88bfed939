import { beforeEach, expect, it } from 'vitest'
import type { Command, CommandFields } from '../../kinds/index.ts'
import { replicatingHello } from '../../testing/index.ts'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

const GIB = 2 ** 30
const SHOP = { tenant: 'shop' }
const ROOT = { name: 'root', newVolume: { spec: { sizeBytes: GIB, replicas: 2 } } }
const SPEC = {
  runPolicy: 'RUN_POLICY_HALTED',
  compute: { vcpus: 1, memoryBytes: GIB },
  disks: [ROOT],
}

const BLOCK = Buffer.alloc(4096, 1).toString('base64')
const COMPLETE = { disks: [{ disk: 'root', copiedBytes: GIB }], complete: true }

let cluster: Cluster
let started: { readonly operation: string; readonly session: string }

function submit<T extends Command['type']>(type: T, fields: CommandFields<T>): Promise<unknown> {
  const { admission, pipeline } = cluster.term
  return pipeline.submit(admission.plain(type, 'controller/test', fields))
}

async function settle(): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await cluster.report()
    await submit('AdvanceOperation', { name: started.operation })
    await submit('RefreshVirtualMachines', { machines: cluster.state.virtualMachines.sortedIds() })
  }
}

const ask = (method: string, request: object = {}): Promise<unknown> =>
  cluster.ask(method, { name: 'web', ...request }, SHOP)

const start = (spec: object = {}): Promise<unknown> =>
  ask('ImportVirtualMachine', { spec: { ...SPEC, ...spec } })

const record = (request: object): Promise<unknown> =>
  ask('RecordImportProgress', { session: started.session, ...request })

const write = (chunk: object): Promise<unknown> =>
  ask('WriteImportChunk', { session: started.session, disk: 'root', chunk })

const phase = (): string | undefined => cluster.state.operations.get(started.operation)?.phase

beforeEach(async () => {
  cluster = await startCluster()

  for (const node of cluster.state.nodes.sortedIds()) {
    const { capabilities } = cluster.state.nodes.get(node)!.status
    const hello = { ...replicatingHello(node, 0), capabilities, itemKinds: ['volumeImport'] }
    await submit('RecordHello', { hello, address: '' })
  }

  await cluster.ask('CreateTenant', { name: 'shop', spec: { quota: {} } })
  started = (await start()) as typeof started
  await settle()
})

it('a VM cannot be used while it is being imported, and accepts no more disk data once the import is complete', async () => {
  const uses = {
    UpdateVirtualMachine: { runPolicy: 'RUN_POLICY_ALWAYS' },
    CreateVmSnapshot: { virtualMachine: 'web' },
    CloneVirtualMachine: { name: 'twin', virtualMachine: 'web' },
    CreateImage: { spec: { volume: 'web-root' } },
    CloneVolume: { volume: 'web-root' },
    ResizeVolume: { name: 'web-root', sizeBytes: 2 * GIB },
    DeleteVirtualMachine: { keepVolumes: true },
  }

  for (const [method, request] of Object.entries(uses)) {
    await expect(ask(method, request), method).rejects.toThrow('import')
  }

  await ask('UpdateVirtualMachine', { setLabels: { stage: 'new' } })
  await expect(record({ complete: true })).rejects.toThrow('not fully copied')
  await record(COMPLETE)
  await expect(write({ lengthBytes: 4096 })).rejects.toThrow('is complete')
  await settle()
  expect(phase()).toBe('Succeeded')
  await expect(write({ lengthBytes: 4096 })).rejects.toThrow('is not being imported')
  await expect(start()).rejects.toThrow('exists')
  await ask('UpdateVirtualMachine', uses.UpdateVirtualMachine)
})

it('a second client can take over a VM import at its recorded progress, after which the first client is refused', async () => {
  const disks = [{ disk: 'root', copiedBytes: '4096', checksum: 'abc' }]
  await record({ disks })
  await expect(start({ compute: { vcpus: 2, memoryBytes: GIB } })).rejects.toThrow('exists')
  expect(await start()).toMatchObject({ operation: started.operation, disks })
  await expect(write({ lengthBytes: 4096 })).rejects.toThrow('taken over')
  await expect(record(COMPLETE)).rejects.toThrow('taken over')
})

it('a VM import refuses an invalid VM spec and invalid chunks of disk data', async () => {
  await expect(start({ runPolicy: 'RUN_POLICY_ALWAYS' })).rejects.toThrow('must be HALTED')
  await expect(start({ disks: [{ name: 'a', volume: 'web-root' }] })).rejects.toThrow('existing')
  await expect(write({ offsetBytes: GIB, lengthBytes: 4096 })).rejects.toThrow('past the end')
  await expect(write({ lengthBytes: 512 })).rejects.toThrow('whole blocks')
  await expect(write({ lengthBytes: GIB })).rejects.toThrow('exceeds 64 MiB')

  for (const offsetBytes of [0, 8192]) {
    const extents = [{ data: BLOCK }, { data: BLOCK, offsetBytes }]
    await expect(write({ lengthBytes: 8192, extents })).rejects.toThrow('extents[1]')
  }
})

it('deleting a VM during its import also deletes its volumes, so that a new import can use the same names', async () => {
  await ask('DeleteVirtualMachine')
  await settle()
  expect([phase(), cluster.state.volumes.size]).toEqual(['Failed', 0])
  await start()
  await expect(record(COMPLETE)).rejects.toThrow('taken over')
})
