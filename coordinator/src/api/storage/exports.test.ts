import { beforeEach, expect, it } from 'vitest'
import { advanceExports } from '../../controllers/exports.ts'
import type { Command, CommandFields } from '../../kinds/index.ts'
import { convergedReport, replicatingHello } from '../../testing/index.ts'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

const GIB = 2 ** 30
const SHOP = { tenant: 'shop' }
const HOUR_MS = 3_600_000
let cluster: Cluster

const advance = (): Promise<void> => advanceExports({ ...cluster.term, clock: cluster.clock })

function submit<T extends Command['type']>(type: T, fields: CommandFields<T>): Promise<unknown> {
  const { admission, pipeline } = cluster.term
  return pipeline.submit(admission.plain(type, 'controller/test', fields))
}

async function settle(): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await advance()

    // The fake nodes would report a running export as complete.
    if (running()[0]?.phase !== 'Sending') await cluster.report()
  }
}

const running = () => [...cluster.state.table('volumeExport').values()]
const createImage = (name: string) =>
  cluster.ask('CreateImage', { name, spec: { volume: 'data' } }, SHOP)

async function startDownload(signal = new AbortController().signal) {
  const error = cluster.follow('ExportVolume', { name: 'data' }, SHOP, signal).catch(String)
  await expect.poll(running).toHaveLength(1)
  await settle()
  expect(running()).toMatchObject([{ phase: 'Sending' }])
  return { ...running()[0]!, error }
}

async function expectNothingLeft(): Promise<void> {
  await settle()
  expect(running()).toEqual([])
  expect(cluster.state.snapshots.size).toBe(0)
  expect(cluster.state.tenancy.load('shop', 'storageBytes')).toBe(GIB)
}

beforeEach(async () => {
  cluster = await startCluster()

  for (const node of cluster.state.nodes.sortedIds()) {
    const hello = { ...replicatingHello(node, 0), itemKinds: ['volumeExport'] }
    await submit('RecordHello', { hello, address: '' })
  }

  await cluster.ask('CreateTenant', { name: 'shop', spec: { quota: { storageBytes: 2 * GIB } } })
  await cluster.ask('CreateVolume', { name: 'data', spec: { sizeBytes: GIB, replicas: 2 } }, SHOP)
  await settle()
})

it("a volume can have only one export at a time, and the export's snapshot is removed when the client disconnects", async () => {
  const client = new AbortController()
  const { error } = await startDownload(client.signal)
  await expect(createImage('base')).rejects.toThrow('is already being exported')
  client.abort()
  await error
  await expectNothingLeft()
})

it("a volume export that fails on the node returns the node's error to the client", async () => {
  const { error, node, uid } = await startDownload()
  const items = [
    { kind: 'volumeExport', uid, phase: 'Failed' as const, message: 'I/O error', status: {} },
  ]

  await submit('RecordObserved', {
    node,
    observed: { ...convergedReport(cluster.state, node), items },
  })
  expect(await error).toContain('cannot copy volume "data": I/O error')
  await expectNothingLeft()
})

it('a volume export fails after 6 hours without progress, and restarting the copy from zero does not count as progress', async () => {
  const { error, node, uid } = await startDownload()
  for (const percent of [0, 5, 10, 0, 5]) {
    expect(running()).toMatchObject([{ phase: 'Sending' }])
    cluster.clock.set(4 * HOUR_MS)

    const message = `copying the volume: ${percent} %`
    const items = [{ kind: 'volumeExport', uid, phase: 'Pending' as const, message, status: {} }]
    await submit('RecordObserved', {
      node,
      observed: { ...convergedReport(cluster.state, node), items },
    })
    await advance()
  }

  await expectNothingLeft()
  expect(await error).toContain('no progress for 6 hours')
})

it("creating an image from a volume fails if the volume's snapshot is not complete after 6 hours", async () => {
  await createImage('base')
  await advance()
  cluster.clock.set(6 * HOUR_MS)
  await expectNothingLeft()
  expect(cluster.state.table('image').get('shop/base')?.status.message).toContain(
    'no progress for 6 hours (taking a snapshot)',
  )
})

it('a volume export is aborted when the replica that it reads is moved to another node', async () => {
  const { error, node } = await startDownload()
  await cluster.ask('MoveReplica', { volume: 'shop/data', fromNode: node })
  await expectNothingLeft()
  expect(await error).toContain('interrupted by a move of the replica')
})

it('creating an image from a volume fails and releases its quota if the exporting node stays offline', async () => {
  await createImage('base')
  await settle()
  await submit('SetNodePhase', {
    node: running()[0]!.node,
    phase: 'Offline',
    reason: 'no heartbeat',
  })
  await cluster.clock.advance(61_000)
  await expectNothingLeft()
  expect(cluster.state.table('image').get('shop/base')?.status).toMatchObject({
    phase: 'Failed',
    message: expect.stringContaining('is offline'),
  })
})

it('an upload cannot write to the file of an image that is being created from a volume', async () => {
  await createImage('base')
  const request = { uploadId: running()[0]!.uid.replaceAll('-', ''), sizeBytes: 1 }
  await expect(cluster.ask('UploadImageFile', request, SHOP)).rejects.toThrow('in use by an image')
})

it('deleting an image that is being created from a volume stops the copy', async () => {
  await createImage('base')
  await cluster.ask('DeleteImage', { name: 'base' }, SHOP)
  await expectNothingLeft()
})

it('a tenant at its quota cannot create an image from a volume, but can still download the volume', async () => {
  await cluster.ask('CreateVolume', { name: 'more', spec: { sizeBytes: GIB } }, SHOP)
  await expect(createImage('base')).rejects.toMatchObject({ reason: 'over-quota' })
  await startDownload()
})
