/** The gRPC handlers of VirtualMachineService. */

import type {
  BatchCreateVirtualMachineResult,
  CreateVirtualMachineRequest,
  UpdateVirtualMachineRequest,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { ComputeDemand, DiskBus } from '@keelson/shared/api'
import { findLoginWarning } from '@keelson/shared/cloud-init'
import {
  engineReportCodec,
  int64,
  placementReportCodec,
  powerActionCodec,
  required,
  runPolicyCodec,
  virtualMachineSpecCodec,
} from '@keelson/shared/codec'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { PlacementReport, VirtualMachineSpec } from '@keelson/shared/model'
import {
  type CommandOf,
  completeVmSpec,
  createVirtualMachineCommand,
  findVm,
  notPlaceable,
  planVirtualMachines,
  reportVirtualMachineCommand,
  updateVirtualMachineCommand,
  virtualMachines,
  withVmDefaults,
} from '../../kinds/index.ts'
import { readCopyLimit } from '../copy-limit.ts'
import { withDecodedOwner } from '../kubernetes-owner.ts'
import { authorizeMutation } from '../mutation.ts'
import { reportOf } from '../present.ts'
import { presentCommitted, presentRecord, resourceHandlers } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { vmDefaultsHandlers } from './defaults.ts'
import { vmEngineHandlers } from './engine.ts'
import { getVmHandler } from './get.ts'
import { checkOperatorUpdate } from './operator.ts'
import { repairHandlers } from './repair.ts'
import { rollbackAndCloneHandlers } from './snapshots.ts'

/** VirtualMachineService. */
export function virtualMachineHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    ...resourceHandlers(current, virtualMachines),
    getVirtualMachine: getVmHandler(current),
    ...vmEngineHandlers(current),
    ...rollbackAndCloneHandlers(current),
    ...repairHandlers(current),
    ...vmDefaultsHandlers(current),

    async createVirtualMachine(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const command = creation(term, actor, request)
      const committed = await term.pipeline.submit(command)
      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        placementReport: reportOf(committed),
        migrationWarning: committed.outcome.migrationWarning,
        loginWarning: findLoginWarning(command.spec.cloudInit),
      }
    },

    async batchCreateVirtualMachines({ requests }, context) {
      const { actor, term } = authorizeMutation(current, context)
      checkBatch(requests)
      return { results: await createTogether(term, actor, requests) }
    },

    async updateVirtualMachine(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      checkOperatorUpdate(request, context)
      const committed = await term.pipeline.submit(change(term, actor, request))
      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        placementReport: reportOf(committed),
        warning: committed.outcome.notes?.join('\n'),
      }
    },

    async powerVirtualMachine({ action, dryRun, graceSeconds, name, seenStarts }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('PowerVirtualMachine', {
        name,
        dryRun,
        graceSeconds,
        action: powerActionCodec.read(action, 'action'),
        ...(seenStarts !== undefined && { seenStarts }),
      })

      return { virtualMachine: presentCommitted(term, virtualMachines, name, committed) }
    },

    ...migrationHandlers(current),

    async protectVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SetDeletionProtection', {
        ...request,
        kind: 'virtualMachine',
      })

      return { virtualMachine: presentCommitted(term, virtualMachines, request.name, committed) }
    },

    async deleteVirtualMachine(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { name } = request
      const { meta, ...before } = findVm(term.pipeline.state, name)
      const command = term.admission.plain('DeleteVirtualMachine', actor, request)
      const { outcome, record } = await term.pipeline.submit(command)

      // The record of a VM that no engine runs is already deleted.
      const deleting = record('virtualMachine', name) ?? {
        ...before,
        meta: { deletionRequestedAt: command.stamp.now, ...meta },
        status: { ...before.status, phase: 'Deleting' as const },
      }

      return {
        virtualMachine: presentRecord(term, virtualMachines, deleting),
        deletedVolumes: [...(outcome.volumes ?? [])],
      }
    },

    async reportVirtualMachine({ gone, name, report }, context) {
      const { actor, term } = authorizeMutation(current, context)
      const told = gone ? undefined : required(engineReportCodec).read(report, 'report')
      await term.pipeline.submit(reportVirtualMachineCommand(term.admission, actor, name, told))
      return {}
    },
  }
}

function migrationHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async moveVirtualMachine(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const diskBandwidthBytesPerSecond = readCopyLimit(
        request.diskBandwidthBytesPerSecond,
        'disk_bandwidth_bytes_per_second',
      )

      const committed = await submit('MoveVirtualMachine', {
        ...request,
        diskBandwidthBytesPerSecond,
      })

      const { notes = [], operation = '' } = committed.outcome
      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        operation: request.dryRun ? '' : operation,
        placementReport: reportOf(committed),
        warnings: [...notes],
      }
    },
  }
}

/** The command for a create request, with the defaults of its tenant and cluster. */
export function creation(
  { admission, pipeline }: Term,
  actor: string,
  request: CreateVirtualMachineRequest,
): CommandOf<'CreateVirtualMachine'> {
  const given = readSpec(
    request.spec && {
      ...request.spec,
      compute: request.spec.compute ?? ComputeDemand.fromPartial({}),
    },
  )

  // A Kubernetes object describes its VM completely.
  const { defaulted, spec: asked } = request.kubernetes
    ? { defaulted: [], spec: given }
    : withVmDefaults(pipeline.state, request, given)
  if (!request.spec?.compute && asked.compute.vcpus === 0) {
    throw new KeelsonError('INVALID_ARGUMENT', 'spec.compute: is missing')
  }

  const spec = completeVmSpec(pipeline.state, request.name, asked, {
    tenant: request.tenant,
    ...withDecodedOwner({ kubernetes: request.kubernetes }),
  })

  const named = withDecodedOwner(request)
  return { ...createVirtualMachineCommand(admission, actor, named, spec), defaulted }
}

/** Keeps an empty CPU model, which the codec would replace, for the cluster's default. */
function readSpec(wire: CreateVirtualMachineRequest['spec']): VirtualMachineSpec {
  const spec = required(virtualMachineSpecCodec).read(wire, 'spec')
  return { ...spec, compute: { ...spec.compute, cpuModel: wire?.compute?.cpuModel ?? '' } }
}

function change(
  { admission, pipeline }: Term,
  actor: string,
  request: UpdateVirtualMachineRequest,
): CommandOf<'UpdateVirtualMachine'> {
  const { dryRun, name, removeLabels, runPolicy, setLabels, spec } = request
  const asked = spec && readSpec(spec)
  const omitsBus = spec?.disks.map(({ bus }) => bus === DiskBus.DISK_BUS_UNSPECIFIED)
  return updateVirtualMachineCommand(admission, actor, {
    name,
    setLabels,
    removeLabels,
    dryRun,
    force: request.force,
    graceSeconds: request.graceSeconds,
    expectedResourceVersion: int64.read(
      request.expectedResourceVersion,
      'expected_resource_version',
    ),
    ...(asked && { spec: completeVmSpec(pipeline.state, name, asked, {}, omitsBus) }),
    ...(runPolicy !== undefined && { runPolicy: runPolicyCodec.read(runPolicy, 'run_policy') }),
    ...withDecodedOwner({ kubernetes: request.kubernetes }),
  })
}

function checkBatch(requests: readonly CreateVirtualMachineRequest[]): void {
  if (new Set(requests.map(({ dryRun }) => dryRun)).size > 1) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'requests: dry_run must be the same for all requests in a batch',
    )
  }
}

/**
 * Plans all as one problem and creates each where it was planned. Nothing comes between the plan
 * and the decisions, so they hold; each checks its part again all the same.
 */
function createTogether(
  term: Term,
  actor: string,
  requests: readonly CreateVirtualMachineRequest[],
): Promise<BatchCreateVirtualMachineResult[]> {
  const made = requests.map((request) => attempt(() => creation(term, actor, request)))
  const valid = made.flatMap((one) => (one instanceof KeelsonError ? [] : one))
  const plans = planVirtualMachines(term.pipeline.state, valid)
  const planOf = new Map(valid.map((command, index) => [command, plans[index]]))
  return Promise.all(
    made.map(async (command) => {
      try {
        if (command instanceof KeelsonError) throw command
        return await createPlanned(term, command, planOf.get(command))
      } catch (error) {
        return refused(KeelsonError.from(error))
      }
    }),
  )
}

async function createPlanned(
  term: Term,
  command: CommandOf<'CreateVirtualMachine'>,
  plan: ReturnType<typeof planVirtualMachines>[number],
): Promise<BatchCreateVirtualMachineResult> {
  if (plan?.node === '') throw notPlaceable(plan.report)

  const committed = await term.pipeline.submit({ ...command, ...(plan && { plan }) })
  const { node } = committed.record('virtualMachine', command.name)?.status ?? {}

  // The decision considered only the planned nodes; the plan explains why they were chosen.
  const report = plan?.node === node ? plan?.report : committed.outcome.report
  return {
    virtualMachine: presentCommitted(term, virtualMachines, command.name, committed),
    code: 0,
    migrationWarning: committed.outcome.migrationWarning,
    loginWarning: findLoginWarning(command.spec.cloudInit),
    message: '',
    placementReport: report && placementReportCodec.write(report),
  }
}

function attempt<T>(make: () => T): T | KeelsonError {
  try {
    return make()
  } catch (error) {
    return KeelsonError.from(error)
  }
}

function refused({ code, message, report }: KeelsonError): BatchCreateVirtualMachineResult {
  return {
    virtualMachine: undefined,
    code: CODES[code],
    message,
    placementReport:
      report === undefined ? undefined : placementReportCodec.write(report as PlacementReport),
  }
}
