/** Machines that an engine runs, as the engine and its users see them. */
import {
  CreateVirtualMachineRequest,
  type DeepPartial,
  DeleteVirtualMachineRequest,
  EngineReport,
  RunPolicy,
  UpdateVirtualMachineRequest,
  VirtualMachinePhase,
  type VirtualMachineServiceService,
} from '@keelson/shared/api'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import type { Role } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createClusterState, RECORD_SCHEMAS } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { createStamps, initializeCluster, populate, stampedCommand } from '../../testing/index.ts'
import type { Term } from '../term.ts'
import { virtualMachineHandlers } from './virtual-machines.ts'

const as = (role: Role, method = 'UpdateVirtualMachine') =>
  ({
    identity: { kind: 'user', name: 'ada', role },
    method: `/keelson.v1.VirtualMachineService/${method}`,
    signal: new AbortController().signal,
  }) as CallContext

const [ADMIN, LAYER] = [as('admin'), as('kubernetes')]
const { VIRTUAL_MACHINE_PHASE_RUNNING, VIRTUAL_MACHINE_PHASE_STOPPED } = VirtualMachinePhase

/** A machine "web" on hosts n0 to n3, and what its engine and its users do to it. */
async function start(fields: DeepPartial<CreateVirtualMachineRequest> = {}) {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))

  const forms = { oldest: 1, written: RECORD_SCHEMAS.newest }
  await pipeline.submit(stampedCommand(scene, 'SetRecordForms', 'cluster', { forms }))
  for (const command of populate(scene)) await pipeline.submit(command)
  const admission = createAdmission({ clock: createFakeClock(), rng: seededRng(1) })
  const term = { pipeline, admission, store, clock: createFakeClock() } as unknown as Term
  const service = virtualMachineHandlers(() => term) as Required<
    ServiceHandlers<typeof VirtualMachineServiceService>
  >

  const spec = { compute: { vcpus: 1, memoryBytes: 2n ** 30n } }
  const request = CreateVirtualMachineRequest.fromPartial({ name: 'web', spec, ...fields })
  const { virtualMachine } = await service.createVirtualMachine(request, LAYER)
  const node = virtualMachine!.status!.node
  const report = (told: DeepPartial<EngineReport>, context = LAYER) =>
    service.reportVirtualMachine(
      {
        name: 'web',
        gone: false,
        report: EngineReport.fromPartial({ name: 'KubeVirt', node, ...told }),
      },
      context,
    )

  return {
    service,
    state,
    report,
    node,
    gone: () => service.reportVirtualMachine({ name: 'web', gone: true, report: undefined }, LAYER),
    get: async () => (await service.getVirtualMachine({ name: 'web' }, ADMIN)).virtualMachine!,
    update: (change: DeepPartial<UpdateVirtualMachineRequest>, context = ADMIN) =>
      service.updateVirtualMachine(
        UpdateVirtualMachineRequest.fromPartial({ name: 'web', ...change }),
        context,
      ),
    remove: (change: DeepPartial<DeleteVirtualMachineRequest>, context = ADMIN) =>
      service.deleteVirtualMachine(
        DeleteVirtualMachineRequest.fromPartial({ name: 'web', ...change }),
        context,
      ),
  }
}

describe('a VM status report from the VM engine (libvirt or KubeVirt)', () => {
  it("updates the VM's status, and writes nothing when it is repeated", async () => {
    const { get, node, report, state } = await start()
    const startedAt = new Date('2026-01-01T00:00:00Z')
    const told = { phase: VIRTUAL_MACHINE_PHASE_RUNNING, startedAt }
    await report(told)
    expect((await get()).status).toMatchObject({
      phase: VIRTUAL_MACHINE_PHASE_RUNNING,
      node,
      startedAt,
      engine: { name: 'KubeVirt', node },
    })

    const { revision } = state
    await report(told)
    expect(state.revision).toBe(revision)
  })

  it('records addresses, and reserves capacity for a VM started outside Keelson', async () => {
    const spec = {
      runPolicy: RunPolicy.RUN_POLICY_HALTED,
      compute: { vcpus: 1, memoryBytes: 2n ** 30n },
      interfaces: [{ name: 'eth0', network: 'default' }],
    }

    const { get, report } = await start({ spec })
    const addresses = [{ interface: 'eth0', ipAddresses: ['10.0.0.7', 'nonsense', 'fe80::1'] }]
    await report({ phase: VIRTUAL_MACHINE_PHASE_RUNNING, node: 'n0', addresses })
    expect((await get()).status).toMatchObject({
      phase: 5,
      node: 'n0',
      reserved: { cpuMillis: 250n },
      interfaces: [{ name: 'eth0', observedIpAddresses: ['10.0.0.7', 'fe80::1'] }],
    })
  })

  it.each<[string, DeepPartial<EngineReport>, string]>([
    ['no phase', {}, 'report.phase'],
    ['a phase that only we give', { phase: 8 }, 'report.phase: Unknown is not one of Starting'],
    ['no name', { name: '', phase: 3 }, 'report.name'],
  ])('is refused if it has %s', async (_name, told, message) => {
    const { report } = await start()
    await expect(report(told)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(message),
    })
  })

  it('requires permission to change VMs', async () => {
    const { report } = await start()
    const phase = VIRTUAL_MACHINE_PHASE_RUNNING
    await report({ phase }, as('admin', 'ReportVirtualMachine'))
    await expect(report({ phase }, as('viewer', 'ReportVirtualMachine'))).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  })

  it('releases the capacity reserved for a halted VM once the VM is reported as stopped', async () => {
    const { get, node, report, update } = await start()
    await report({ phase: VIRTUAL_MACHINE_PHASE_RUNNING })

    const stopping = await update({ runPolicy: RunPolicy.RUN_POLICY_HALTED })
    expect(stopping.virtualMachine?.status).toMatchObject({ phase: 5, node })
    await report({ phase: VIRTUAL_MACHINE_PHASE_STOPPED, node: '' })
    expect((await get()).status).toMatchObject({ phase: 6, node: '', lastNode: node })
  })
})

it('the live migration of a running VM is tracked as an operation', async () => {
  const { get, node, report, service, state } = await start()
  const to = (fields: object) =>
    service.moveVirtualMachine(
      { name: 'web', toNode: '', allowRestart: false, dryRun: false, ...fields },
      LAYER,
    )

  await report({ phase: VIRTUAL_MACHINE_PHASE_RUNNING })
  expect((await to({ dryRun: true })).operation).toBe('')

  const { operation, placementReport, virtualMachine } = await to({})
  const { targetNode = '' } = virtualMachine?.status ?? {}
  expect(placementReport).toMatchObject({ placeable: true })
  expect(virtualMachine?.status).toMatchObject({ phase: 4, node, targetReserved: {} })
  expect(state.operations.get(operation)).toMatchObject({ phase: 'Running', subject: 'vm/web' })
  expect((await to({})).operation).toBe(operation)
  await report({ phase: VIRTUAL_MACHINE_PHASE_RUNNING, node: targetNode })
  expect((await get()).status).toMatchObject({ phase: 3, node: targetNode, targetNode: '' })
  expect(state.operations.get(operation)?.phase).toBe('Succeeded')
  expect((await to({ toNode: targetNode })).operation).toBe('')
})

it('the record of a deleted VM is kept until the VM engine (libvirt or KubeVirt) has released the VM', async () => {
  const { get, gone, remove, report, state } = await start()
  await report({ phase: VIRTUAL_MACHINE_PHASE_RUNNING })

  const { virtualMachine } = await remove({})
  expect(virtualMachine).toMatchObject({ status: { phase: 9 } })
  expect((await get()).meta?.deletionRequestedAt).toBeDefined()
  await gone()
  expect(state.virtualMachines.size).toBe(0)
  await gone()
})

describe('a VM that Kubernetes manages', () => {
  const kubernetes = { kind: 'VMInstance', namespace: 'tenant-shop', name: 'web', uid: 'u1' }
  const refusal = { code: 'FAILED_PRECONDITION', message: expect.stringContaining('Kubernetes') }

  it('refuses direct updates and deletion through the API, except for label changes and forced deletion', async () => {
    const { get, remove, state, update } = await start({ kubernetes })
    expect((await get()).meta?.kubernetes).toEqual(kubernetes)

    const halt = { runPolicy: RunPolicy.RUN_POLICY_HALTED }
    await expect(update(halt)).rejects.toMatchObject({
      ...refusal,
      details: ['edit it there: kubectl -n tenant-shop edit vminstance web'],
    })
    await expect(remove({})).rejects.toMatchObject(refusal)
    await update({ setLabels: { a: 'b' } })
    await update(halt, LAYER)
    await remove({ force: true })
    expect(state.virtualMachines.size).toBe(0)
  })

  it('can be changed directly again once its Kubernetes reference is cleared', async () => {
    const { get, update } = await start({ kubernetes })
    await update({ kubernetes: {} }, LAYER)
    expect((await get()).meta?.kubernetes).toBeUndefined()

    const unmanaged = await start({ kubernetes: {} })
    expect((await unmanaged.get()).meta?.kubernetes).toBeUndefined()
    await update({ runPolicy: RunPolicy.RUN_POLICY_HALTED })

    const wrong = { kubernetes: { ...kubernetes, name: 'A B' } }
    await expect(update(wrong)).rejects.toThrow('kubernetes.name: "A B"')
  })
})
