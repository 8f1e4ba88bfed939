/** Operations must be able to end, and cancelling one must not cost data or availability. */
import { createSnapshotCommand } from '@keelson/coordinator/kinds'
import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { ACTOR } from '../admin.ts'
import { accept } from '../differences.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVolume,
  expectRepaired,
  statusOf,
  untilWritten,
} from './steps.ts'

const CLONE = { virtualMachine: 'web', snapshot: '', name: 'twin', labels: {} }

async function requestRescue({ run, wait }: Scenario): Promise<void> {
  const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), sha512: '' }
  await run('CreateImage', { name: 'os', labels: {}, spec })
  await wait(12_000)
  await run('RescueVirtualMachine', { name: 'web', image: 'os', sshKeys: [] })
}

async function enterRescue(scenario: Scenario): Promise<void> {
  const { isWriting, state, until } = scenario
  await requestRescue(scenario)
  await until(() => state().virtualMachines.get('web')!.status.rescue)
  await until(() => isWriting('web'))
}

it('does not delete a cancelled clone whose guest has started before its node could report that', () =>
  runScenario({}, async ({ attempt, createVm, faults, guestsOf, run, state, until }) => {
    const home = await createVm('web', 1)
    faults.delayReports(home, 2_000)
    await run('CloneVirtualMachine', { ...CLONE, start: true, nodes: [home] })

    const { name } = state().runningOperation('VirtualMachineClone', 'vm/twin')!.meta

    await until(() => guestsOf('twin').length > 0, 10)
    await attempt('CancelOperation', { name })
    expect(state().virtualMachines.get('twin')!.meta.deletionRequestedAt).toBeUndefined()
  }))

it.each([
  ['ReplicaAdd', 'primary'],
  ['ReplicaAdd', 'secondary'],
  ['VolumeMove', 'primary'],
  ['VolumeMove', 'secondary'],
] as const)(
  'keeps the VM writing if a %s is cancelled while the %s is partitioned',
  (kind, failed) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { createVm, faults, isWriting, run, state, wait, world } = scenario
      const volume = 'web-root'
      const primary = await createVm('web', 2)
      const { replicas } = state().volumes.get(volume)!.status
      const secondary = replicas.find(
        ({ node, role }) => role === 'Diskful' && node !== primary,
      )!.node

      const target = world.hosts.find(({ name }) => replicas.every(({ node }) => node !== name))!

      if (kind === 'ReplicaAdd') {
        await run('AddReplica', { volume, node: target.name, pool: '' })
      } else {
        await run('MoveReplica', { volume, fromNode: secondary, toNode: target.name, toPool: '' })
      }

      const { name } = state().runningOperation(kind, `volume/${volume}`)!.meta
      await wait(500)

      faults.cutReplication({ primary, secondary }[failed])
      await wait(300)
      await run('CancelOperation', { name })
      await wait(70_000)
      expect(isWriting('web')).toBe(true)

      await expectRepaired(scenario)
      expect(completeDisks(scenario, volume)).toEqual([primary, secondary].sort())
    }),
)

it('a replica move that is blocked by a VM in rescue mode suggests "keelson vm rescue disable"', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVm, run, state, until } = scenario
    const fromNode = await createVm('web', 3)
    await enterRescue(scenario)

    await run('MoveReplica', { volume: 'web-root', fromNode, toNode: '', toPool: '' })

    const move = () => state().runningOperation('VolumeMove', 'volume/web-root')
    await until(() => move()?.waiting?.remedy === 'keelson vm rescue disable web')
    await run('UnrescueVirtualMachine', { name: 'web' })

    await until(() => !state().runningOperation('VirtualMachineRescue', 'vm/web'))
    await until(() => scenario.isWriting('web'))
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    await until(() => !move())
  }))

it('fails a restored rescue whose volume was deleted after the backup', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, run, state, until, wait, world } = scenario
    const vm = () => state().virtualMachines.get('web')!
    await createVm('web', 3)
    await requestRescue(scenario)
    await until(() => vm().spec.runPolicy === 'Halted')
    await until(() => !state().volumes.get('web-root')!.status.attachments?.length, 10)
    const backup = world.disk.clone()

    await until(() => vm().status.rescue)
    await until(() => isWriting('web'))
    await run('UnrescueVirtualMachine', { name: 'web' })
    await until(() => !state().volumes.has('web-rescue'))

    faults.restore(backup)
    await wait(15_000)
    expect(await scenario.complete(accept(scenario))).toBeUndefined()
    await wait(60_000)

    expect(vm().status.rescue).toBeUndefined()
    expect(state().runningOperation('VirtualMachineRescue', 'vm/web')).toBeUndefined()
    expect([vm().spec.runPolicy, isWriting('web')]).toEqual(['Halted', false])
  }))

it('deletes a destroyed node that has a snapshot of a rescue disk', () =>
  runScenario({}, async (scenario) => {
    const { admin, complete, createVm, faults, run, state, until, wait } = scenario
    const node = await createVm('web', 1)
    await enterRescue(scenario)

    const named = { name: 'notes', labels: {}, dryRun: false }
    await complete(
      admin.sendCommand((admission) =>
        createSnapshotCommand(admission, ACTOR, named, 'web-rescue'),
      ),
    )
    await until(() => state().snapshots.get('notes')?.status.phase === 'Ready')
    faults.destroy(node)
    await wait(20_000)

    await run('ConfirmNodeOff', { node, why: '' })
    await run('DeleteVirtualMachine', { name: 'web', keepVolumes: true, force: true })
    await run('LoseNode', { node, acceptDataLoss: true })
    await until(() => !state().nodes.has(node))
  }))

it('rolls back to a snapshot that was taken after a cancelled resize', () =>
  runScenario({}, async (scenario) => {
    const { admin, complete, createVolume, faults, run, state, until, wait } = scenario
    await createVolume('data', { replicas: 3 })

    const { sizeBytes } = state().volumes.get('data')!.spec

    // The backing devices grow, but DRBD's device cannot.
    const reconnect = faults.cutReplication('n3')
    await run('ResizeVolume', { name: 'data', sizeBytes: 2 * sizeBytes })
    await wait(5_000)

    const { name } = state().runningOperation('VolumeResize', 'volume/data')!.meta
    await run('CancelOperation', { name })
    await wait(1_000)
    reconnect()
    await wait(10_000)

    const named = { name: 'later', labels: {}, dryRun: false }
    await complete(
      admin.sendCommand((admission) => createSnapshotCommand(admission, ACTOR, named, 'data')),
    )
    await until(() => state().snapshots.get('later')?.status.phase === 'Ready')
    await run('RollbackSnapshot', { snapshot: 'later' })

    await until(() => !state().runningOperation('VolumeRollback', 'volume/data'))
    expect(state().volumes.get('data')!.status).toMatchObject({
      phase: 'Ready',
      actualSizeBytes: sizeBytes,
    })
  }))

it("finishes a replica move to a diskless client's node although the peers at first refuse its new disk", () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, state, until, wait } = scenario
    const status = () => statusOf(scenario)
    const [fromNode = '', , toNode = ''] = await createRemoteVolume(scenario, { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: toNode })
    await untilWritten(scenario)

    let isRefused = false

    const beforeCall = async () => {
      if (isRefused) throw new KeelsonError('UNAVAILABLE', 'refused', { reason: 'peer-not-ready' })
    }

    const { replicated } = host(toNode)
    const { createDriver } = replicated
    replicated.createDriver = (options) => createDriver({ ...options, beforeCall })
    faults.killAgent(toNode)()
    await wait(3_000)

    isRefused = true
    await run('MoveReplica', { volume: 'v', fromNode, toNode, toPool: '' })

    const { operation } = status().move!
    await wait(5_000)
    expect(status().replicas[2]).toMatchObject({ phase: 'Pending', message: 'refused' })

    isRefused = false
    await until(() => !status().move)
    expect(state().operations.get(operation)!.phase).toBe('Succeeded')
  }))

it('rolls a volume back only after the guest that was told to stop has let go of it', () =>
  runScenario({}, async ({ attempt, createVm, guestsOf, isWriting, run, state, until }) => {
    const update = { name: 'web', setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
    await createVm('web', 1)
    await run('CreateSnapshot', { name: 's', volume: 'web-root', labels: {} })
    await until(() => state().snapshots.get('s')!.status.phase === 'Ready')

    await run('UpdateVirtualMachine', { ...update, runPolicy: 'Halted' })

    const refusal = await attempt('RollbackSnapshot', { snapshot: 's' })
    expect(guestsOf('web')).toHaveLength(1)
    expect(refusal?.message).toContain('VM "web" uses it')

    await until(() => state().virtualMachines.get('web')!.status.node === '')
    await run('RollbackSnapshot', { snapshot: 's' })
    await until(() => !state().volumes.get('web-root')!.status.rollback)
    await run('UpdateVirtualMachine', { ...update, runPolicy: 'Always' })
    await until(() => isWriting('web'))
  }))
