/** A coordinator whose state is older than its nodes is on hold until an administrator decides. */
import type { DifferenceReport } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { restoredWithoutLog } from '../../coordinator/src/kinds/index.ts'
import type { TestAgent } from './agent.ts'
import { type Records, startCluster, type TestCluster } from './cluster.ts'
import { createRoutedVm, EXTERNAL, network, nic, REMOTE_CLASS, vm } from './examples.ts'
import { acceptDifferences, restoreBackup } from './restored.ts'

const DISK = {
  name: 'root',
  newVolume: {
    spec: { sizeBytes: 2 ** 20, replicas: 3, storageClass: 'remote', nodes: ['n0', 'n1', 'n2'] },
  },
}

const ON_HOLD = { code: 'FAILED_PRECONDITION', reason: 'on-hold' }

/** Runs VM "web" on n0, and returns the records of that moment. */
async function backUp(cluster: TestCluster): Promise<Records> {
  await cluster.call('CreateNetwork', network('lan', '10.1.0'))
  await cluster.call('CreateStorageClass', REMOTE_CLASS)
  await cluster.call('CreateVirtualMachine', vm('web', { ...nic('lan'), disks: [DISK] }))
  await move(cluster, 'n0')
  return cluster.records()
}

async function move(cluster: TestCluster, toNode: string): Promise<void> {
  await cluster.wait(11)
  await cluster.call('MoveVirtualMachine', { name: 'web', toNode })
  await cluster.wait(11)
  expect(nodesWithGuests(cluster)).toEqual([toNode])
}

const nodesWithGuests = ({ agents }: TestCluster): readonly string[] =>
  agents.filter(({ guests }) => guests.size > 0).map(({ node }) => node)

const reportOf = async ({ call }: TestCluster): Promise<DifferenceReport> =>
  ((await call('GetDifferences', {})) as { report: DifferenceReport }).report

const reasonsOf = async (cluster: TestCluster): Promise<readonly string[]> =>
  (await cluster.findings()).map(({ reason }) => reason)

const createTenant = ({ call }: TestCluster) =>
  call('CreateTenant', { name: 'next', spec: { quota: {} } })

function patch(records: Records, key: string, change: (record: never) => object): Records {
  const stored = JSON.parse(records.get(key)!)
  return records.set(key, JSON.stringify({ ...stored, r: change(stored.r as never) }))
}

it.each([
  { how: 'restored', restore: restoreBackup },
  {
    how: 'rolled back',
    restore: (cluster: TestCluster, backup: Records) => cluster.restart(backup),
  },
])(
  'a state that was $how orders nothing until the differences are accepted',
  async ({ restore }) => {
    await using cluster = await startCluster()
    const backup = await backUp(cluster)
    await move(cluster, 'n1')
    const orders = cluster.agents.map((agent) => agent.desired())

    await restore(cluster, backup)
    await cluster.connect()
    await cluster.wait(30)
    expect(cluster.agents.map((agent) => agent.desired())).toEqual(orders)
    expect(await reasonsOf(cluster)).toContain('NodeAhead')
    await expect(createTenant(cluster)).rejects.toMatchObject(ON_HOLD)

    // The hold is in the store, so it does not depend on who connects to the next leader.
    await cluster.restart(await cluster.records())
    await expect(createTenant(cluster)).rejects.toMatchObject(ON_HOLD)
    await cluster.connect()

    const { differences, id } = await reportOf(cluster)
    expect(differences).toContainEqual({
      subject: 'vm/web',
      found: 'it is on n1 instead of n0',
      outcome: 'its record follows',
    })

    await cluster.call('AcceptDifferences', { dryRun: true })
    await expect(cluster.call('AcceptDifferences', { reportId: 'old' })).rejects.toThrow('changed')
    expect(await reportOf(cluster)).toMatchObject({ id, onHold: true })

    await acceptDifferences(cluster)
    await cluster.wait(11)
    expect(cluster.state.virtualMachines.get('web')!.status).toMatchObject({
      node: 'n1',
      phase: 'Running',
    })
    expect([await cluster.findings(), cluster.problems]).toEqual([[], []])
    await move(cluster, 'n2')
  },
)

it('gives the floating IP of a newer VM to nobody before an administrator has read of it', async () => {
  await using cluster = await startCluster()
  const backup = await cluster.records()
  await createRoutedVm(cluster)
  await cluster.wait(2)

  // The nodes that know of it connect last.
  await restoreBackup(cluster, backup)
  await cluster.wait(60)
  const create = () => cluster.call('CreateNetwork', network('out', '192.0.2', EXTERNAL))
  await expect(create()).rejects.toMatchObject(ON_HOLD)
  expect(await reasonsOf(cluster)).toContain('RestoreAwaitsNode')

  await cluster.connect()
  await expect(create()).rejects.toMatchObject(ON_HOLD)
  expect((await reportOf(cluster)).differences.map(({ subject }) => subject)).toEqual([
    'address/192.0.2.9',
    'network/lan',

    'router/edge',
    'vm/web',
  ])

  await acceptDifferences(cluster)
  expect(nodesWithGuests(cluster)).toEqual([])
  await create()
})

it('accepts only when each node has reported or is confirmed to be off', async () => {
  await using cluster = await startCluster()
  const backup = await backUp(cluster)
  await move(cluster, 'n1')
  await restoreBackup(cluster, backup)
  await cluster.connect(cluster.agents.filter(({ node }) => node !== 'n1'))

  const accept = (...offNodes: string[]) => cluster.call('AcceptDifferences', { offNodes })
  await expect(accept()).rejects.toThrow('node "n1" has not reported')
  await expect(accept('n1', 'n2')).rejects.toThrow('node "n2" is connected')
  await expect(accept('n1', 'n9')).rejects.toThrow('does not exist')

  await accept('n1')
  await cluster.connect(cluster.agents.filter(({ node }) => node !== 'n1'))
  await cluster.wait(30)
  expect(cluster.state.virtualMachines.get('web')!.spec.runPolicy).toBe('Halted')
  await expect(accept()).rejects.toThrow('no node is ahead')

  // It returns with what it has seen, and needs a decision of its own.
  await cluster.connect()
  expect(await reportOf(cluster)).toMatchObject({ onHold: true, aheadNodes: ['n1'] })
  await cluster.connect()
  await acceptDifferences(cluster)
  expect(nodesWithGuests(cluster)).toEqual([])
})

it('waits for a node that had missed an earlier restore when the backup was taken', async () => {
  await using cluster = await startCluster()
  const missed = (node: object) => ({ ...node, missedRestore: true })
  await restoreBackup(cluster, patch(await cluster.records(), 'node/n1', missed))
  await cluster.connect(cluster.agents.filter(({ node }) => node !== 'n1'))
  await cluster.wait(30)
  await expect(createTenant(cluster)).rejects.toMatchObject(ON_HOLD)
})

it('does not accept while a node that the state lacks may have a replica', async () => {
  await using cluster = await startCluster()
  const backup = await cluster.records()
  for (const key of backup.keys()) {
    if (/^\w+\/n2(\/|$)/.test(key)) backup.delete(key)
  }

  await backUp(cluster)
  await restoreBackup(cluster, backup)
  await cluster.connect(cluster.agents.filter(({ node }) => node !== 'n2'))

  expect((await reportOf(cluster)).missingNodes).toEqual(['n2'])
  await expect(cluster.call('AcceptDifferences', {})).rejects.toThrow('"n2" has not reported')
  await cluster.call('AcceptDifferences', { offNodes: ['n2'] })
})

it('does not trust the replicas of nodes that have all lost their ledgers', async () => {
  await using cluster = await startCluster()
  await restoreBackup(cluster, await backUp(cluster))
  for (const agent of cluster.agents) agent.loseLedger()

  await cluster.connect()
  expect((await reportOf(cluster)).differences).toContainEqual(
    expect.objectContaining({ subject: 'volume/web-root', found: expect.stringContaining('lost') }),
  )
})

it('holds only the node that claims a position which no coordinator has issued', async () => {
  await using cluster = await startCluster()
  const forger = cluster.agents[3]!
  const ledgerPosition = { term: 'invented', sequence: 1e9, seal: 'x' }
  await forger.connect(cluster.term(), { ledgerPosition, ledgerGeneration: 1e9 })

  expect(await reportOf(cluster)).toMatchObject({ onHold: false, aheadNodes: ['n3'] })
  await createTenant(cluster)

  const { admission, pipeline } = cluster.term()
  await pipeline.submit(admission.plain('RevokeNodeCertificate', 'user/test', { node: 'n3' }))
  expect(await reasonsOf(cluster)).not.toContain('NodeAhead')
})

it('compares generations for the ledgers of 0.5.0, whose agents have to be upgraded to accept', async () => {
  await using cluster = await startCluster()
  const backup = await backUp(cluster)
  await move(cluster, 'n1')
  await cluster.restart(backup)

  const old = { ledgerPosition: undefined, summarizesLedger: undefined } as never
  for (const agent of cluster.agents) await agent.connect(cluster.term(), old)

  await expect(createTenant(cluster)).rejects.toMatchObject(ON_HOLD)
  await expect(cluster.call('AcceptDifferences', {})).rejects.toThrow('has not reported')
})

it('holds a store in which 0.5.0 holds a deletion, and keeps that data', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: 2 ** 20, nodes: ['n0'] } })
  const { uid } = cluster.state.volumes.get('data')!.meta
  cluster.agents[0]!.disconnect()
  await cluster.call('DeleteVolume', { name: 'data' })

  const records = await cluster.records()
  await cluster.restart(
    patch(records, 'node/n0', (node: object) => ({ ...node, protectedData: [uid] })),
  )
  await cluster.connect()
  expect(await reasonsOf(cluster)).toContain('RestoreUnfinished')
  expect(cluster.agents[0]!.desired()!.replicas).toMatchObject([{ intent: 'Present' }])

  await acceptDifferences(cluster)
  expect([cluster.agents[0]!.desired()!.replicas, cluster.state.volumes.size]).toEqual([[], 0])
  await createTenant(cluster)
})

it('cancels the deletion of a tenant that was running in the backup', async () => {
  await using cluster = await startCluster()
  await createTenant(cluster)
  await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: 2 ** 20 } }, 'next')
  await cluster.submit('DeleteTenant', { name: 'next', cascade: true })
  const backup = await cluster.records()
  const [operation] = cluster.state.runningOperations()
  await cluster.submit('CancelOperation', { name: operation!.meta.name })

  await cluster.failOver()
  await restoreBackup(cluster, backup)
  await cluster.connect()
  await acceptDifferences(cluster)
  await cluster.wait(5)
  expect(cluster.state.volumes.get('next/data')?.status.phase).toBe('Ready')
})

it.each([
  [false, undefined],
  [true, 'text'],
])('with keepsTokens %s, a restore stores a token as %s', (keepsTokens, expected) => {
  const edit = restoredWithoutLog({ keepsTokens })
  expect([edit('userToken/a', 'text'), edit('joinToken/b', 'text')]).toEqual([expected, expected])
})

async function expectRevoked({ term }: TestCluster, agent: TestAgent): Promise<void> {
  await expect(agent.connect(term())).rejects.toThrow('was revoked')
  agent.disconnect()
}

const revoke = ({ term }: TestCluster, node: string) =>
  term().pipeline.submit(term().admission.plain('RevokeNodeCertificate', 'user/test', { node }))

it.each([
  { how: 'restored', restore: restoreBackup, isDeleted: false },
  { how: 'restored', restore: restoreBackup, isDeleted: true },
  {
    how: 'rolled back',
    restore: (cluster: TestCluster, backup: Records) => cluster.restart(backup),
    isDeleted: false,
  },
])(
  'a state that was $how refuses a node that was revoked later (deleted: $isDeleted)',
  async ({ isDeleted, restore }) => {
    await using cluster = await startCluster()
    const [thief, ...others] = cluster.agents
    const backup = await cluster.records()
    await revoke(cluster, 'n0')
    await cluster.wait(20)

    if (isDeleted) {
      await cluster.call('ConfirmNodeOff', { name: 'n0', reason: 'unplugged' })
      await cluster.call('DeleteNode', { name: 'n0', lost: true })
      await cluster.wait(5)
      expect(cluster.state.nodes.has('n0')).toBe(false)
    }

    // It is the first to connect.
    await restore(cluster, backup)
    await thief!.connect(cluster.term())
    await cluster.connect(others)
    expect(thief!.isConnected()).toBe(false)
    await expectRevoked(cluster, thief!)

    await cluster.call('AcceptDifferences', { offNodes: ['n0'] })
    await cluster.connect(others)
    await expectRevoked(cluster, thief!)
    await createTenant(cluster)
  },
)

it('lets no node revoke another, or void the tokens, with what it has made up', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateUserToken', { user: 'ada', role: 'ROLE_VIEWER' })
  const { uid } = cluster.state.nodes.get('n0')!.meta
  const revocations = `seal ${JSON.stringify([{ uid, generation: 1 }])}`
  const ledgerPosition = { term: 'invented', sequence: 1e9, seal: 'x', revocations }
  await cluster.agents[3]!.connect(cluster.term(), { ledgerPosition })

  await cluster.agents[0]!.connect(cluster.term())
  expect(await usersOf(cluster)).toContain('ada')
})

async function usersOf({ call }: TestCluster): Promise<readonly string[]> {
  const { userTokens } = (await call('ListUserTokens', {})) as { userTokens: { user: string }[] }
  return userTokens.map(({ user }) => user)
}

it.each([
  ['drops the tokens of a state that a node shows to be rolled back', true, ['bob']],
  ['keeps those of a backup that was restored with its tokens', false, ['ada', 'bob']],
])('%s', async (_, isSilent, expected) => {
  await using cluster = await startCluster()

  for (let count = 0; count < 130; count++) {
    await cluster.submit('CreateUserToken', { user: 'ada', role: 'ROLE_VIEWER' })
  }

  const backup = await backUp(cluster)
  await move(cluster, 'n1')
  await (isSilent ? cluster.restart(backup) : restoreBackup(cluster, backup))
  await cluster.connect(cluster.agents.slice(0, 1))

  // The nodes that connect later tell nothing new.
  await cluster.call('CreateUserToken', { user: 'bob', role: 'ROLE_VIEWER' })
  await cluster.connect()
  expect([...new Set(await usersOf(cluster))].sort()).toEqual(expected)
})
