/** An administrator gives up a node that is only partitioned, and whose guests still run. */
import { describe, expect, it } from 'vitest'
import { whyVolumeUnavailable } from '../../../coordinator/src/kinds/common/volume-outage.ts'
import { GIB } from '../admin.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  createRemoteVolume,
  expectRepaired,
  postponeHealing,
  untilWritten,
} from './steps.ts'

const CONFIRM = /keelson node confirm-off/

async function isolate({ faults, state, until }: Scenario, node: string): Promise<void> {
  faults.isolate(node)
  await until(() => state().nodes.get(node)!.status.phase === 'Offline')
}

it.each([2, 3])(
  'a node is deleted as lost only after its VM with %d replicas has failed over',
  (replicas) =>
    runScenario({}, async (scenario) => {
      const { attempt, createVm, guestsOf, isWriting, until, wait } = scenario
      const node = await createVm('web', replicas)
      const lose = () => attempt('LoseNode', { node, acceptDataLoss: false })
      await isolate(scenario, node)

      const refusal = await lose()
      expect(refusal?.message).toContain('it may still run VM "web"')
      expect(refusal?.details.join()).toMatch(/after the VM has failed over.*confirm-off/)

      // The simulation fails if two guests run at any time.
      for (let second = 0; await lose(); second++) {
        expect(second).toBeLessThan(40)
        await wait(1_000)
      }

      expect(guestsOf('web')).not.toContain(node)
      await until(() => isWriting('web'))
    }),
)

it('without quorum, a node is deleted as lost only after it is confirmed off', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, createVm, faults, guestsOf, run, state, until, wait } = scenario
    const node = await createVm('web', 2)
    await isolate(scenario, node)
    await wait(120_000)

    const refusal = await attempt('LoseNode', { node, acceptDataLoss: true })
    expect(refusal?.details.join()).toMatch(CONFIRM)
    expect(guestsOf('web')).toEqual([node])

    faults.destroy(node)
    await run('ConfirmNodeOff', { node, why: '' })
    await run('LoseNode', { node, acceptDataLoss: true })
    await until(() => !state().nodes.has(node) && guestsOf('web').length === 1)
  }))

it('a VM on a node without DRBD peers is not deleted by force until the node is confirmed off', () =>
  runScenario({}, async (scenario) => {
    const { attempt, createVm, faults, run, state, until, wait } = scenario
    const node = await createVm('web', 1)
    const deletion = { name: 'web', keepVolumes: true, force: true }
    await isolate(scenario, node)
    await wait(120_000)

    const refusal = await attempt('DeleteVirtualMachine', deletion)
    expect(refusal?.message).toContain(`VM "web" may still run on ${node}`)
    expect(refusal?.details.join()).toMatch(CONFIRM)

    faults.destroy(node)
    await run('ConfirmNodeOff', { node, why: '' })
    await run('DeleteVirtualMachine', deletion)
    await run('LoseNode', { node, acceptDataLoss: true })
    await until(() => !state().nodes.has(node))
  }))

it('a node that may still write to an attached volume is not deleted as lost', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, createVolume, run, state, wait } = scenario
    await createVolume('data', { replicas: 2 })

    const { node } = state().volumes.get('data')!.status.replicas[0]!
    await run('AttachVolume', { volume: 'data', node, sharedMs: 0, force: false })
    await wait(5_000)
    await isolate(scenario, node)
    await wait(30_000)

    const refusal = await attempt('LoseNode', { node, acceptDataLoss: true })
    expect(refusal?.message).toContain('may still write')
    expect(refusal?.details.join()).toMatch(CONFIRM)
  }))

describe('a lost node with a replica of a diskless writer', () => {
  /** The writer's node is the only one that can take the missing replica. */
  async function destroyReplica(scenario: Scenario) {
    const { faults, run, state, until } = scenario
    await postponeHealing(scenario)

    const layout = { replicas: 2, sizeBytes: 8 * GIB }
    const [lost = '', survivor = '', writer = ''] = await createRemoteVolume(scenario, layout)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    faults.destroy(lost)
    await until(() => state().nodes.get(lost)!.status.phase === 'Offline')
    return { deletion: { node: lost, acceptDataLoss: false }, lost, survivor, writer }
  }

  it('leaves the volume usable if the writer detaches right after the deletion', () =>
    runScenario({}, async (scenario) => {
      const { run, wait } = scenario
      const { deletion, survivor, writer } = await destroyReplica(scenario)
      await run('LoseNode', deletion)
      await wait(2_000)
      await run('DetachVolume', { volume: 'v', node: writer })
      await expectRepaired(scenario)

      await run('AttachVolume', { ...ATTACH, node: survivor })
      await untilWritten(scenario)
    }))

  it('is not deleted on the word of a writer that its peer has lost', () =>
    runScenario({}, async (scenario) => {
      const { deletion, writer } = await destroyReplica(scenario)
      scenario.faults.powerOff(writer)
      await scenario.wait(1_000)

      const refusal = await scenario.attempt('LoseNode', deletion)
      expect(refusal?.details.join()).toContain('--accept-data-loss')
    }))

  it('makes the volume unavailable, with a remedy, if the writer dies before it reports', () =>
    runScenario({}, async (scenario) => {
      const { faults, run, state, until, wait } = scenario
      const { deletion, lost, survivor, writer } = await destroyReplica(scenario)
      faults.killAgent(writer)
      await run('LoseNode', deletion)
      await until(() => !state().nodes.has(lost))
      await run('DetachVolume', { volume: 'v', node: writer })
      faults.powerOff(writer)
      faults.repair()
      await until(() => !state().volumes.get('v')!.status.writers)
      await wait(15_000)

      expect(whyVolumeUnavailable(state().volumes.get('v')!)).toMatch(
        new RegExp(`lost replica on ${lost} .* attach v --node ${survivor} --force`),
      )

      await run('AttachVolume', { ...ATTACH, node: survivor, force: true })
      await untilWritten(scenario)
      await expectRepaired(scenario)
    }))

  it("gives up no write unasked if the writer dies before the node's replicas are removed", () =>
    runScenario({}, async (scenario) => {
      const { faults, run, state, until } = scenario
      const { deletion, lost, survivor, writer } = await destroyReplica(scenario)
      await run('LoseNode', deletion)
      faults.powerOff(writer)
      await until(() => !state().nodes.has(lost))
      await until(() => state().nodes.get(writer)!.status.phase === 'Offline')
      await run('ConfirmNodeOff', { node: writer, why: '' })

      const refusal = await scenario.attempt('AttachVolume', { ...ATTACH, node: survivor })
      expect(refusal?.details.join()).toMatch(new RegExp(`lost replica on ${lost} .* --force`))
    }))
})

it('gives up no disk on the word of a diskless writer that a new leader has not heard from', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, state, wait } = scenario
    const nodes = await createRemoteVolume(scenario, { replicas: 2 })
    const [survivor = '', lost = '', writer = ''] = nodes
    const lose = () => attempt('LoseNode', { node: lost, acceptDataLoss: false })
    await postponeHealing(scenario)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await isolate(scenario, lost)
    await untilWritten(scenario)

    const startCoordinator = faults.stopCoordinator()
    faults.powerOff(writer)
    faults.delayReports(survivor, 2_000)
    startCoordinator()
    await wait(1_000)
    expect(state().nodes.get(writer)!.status.phase).toBe('Online')

    expect((await lose())?.details).toContain('or discard that data with --accept-data-loss')
    expect(state().nodes.get(writer)!.status.phase).toBe('Offline')
  }))
