/** Defines the dialogs that reassign and release the floating IPs in a router's own spec. */
import {
  type FloatingAddress,
  localName,
  type ObjectMeta,
  type Router,
} from '@keelson/shared/model'
import {
  ApiCallError,
  CODE,
  callApi,
  getRouter,
  type UpdateRouterResponse,
  updateRouter,
} from '@keelson/shared/web'
import {
  type Field,
  optionOf,
  type UseOptions,
  useRouters,
  useVmOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed, RunContext } from './action.ts'
import { sameSpec } from './preconditions.ts'
import { specChanges } from './spec-changes.ts'

/** A floating IP, named by its address. */
export interface FloatingIp extends FloatingAddress {
  readonly meta: ObjectMeta
  readonly router: string
}

/** Removes a floating IP, and adds it again to reassign it. */
interface FloatingIpChange {
  readonly remove: FloatingIp
  readonly add?: FloatingAddress
}

const ATTEMPTS = 8

/** The floating IPs of a router. */
export const floatingIpsOf = ({ meta, status }: Router): readonly FloatingIp[] =>
  status.floatingAddresses.map((one) => ({
    ...one,
    router: meta.name,
    meta: { ...meta, name: one.address },
  }))

/** Routers that have an external network. */
export const useGatewayOptions: UseOptions = (values) =>
  useRouters(values)?.flatMap(({ meta, spec }) =>
    spec.exit ? optionOf(meta, spec.exit.network) : [],
  )

async function plan({ add, remove }: FloatingIpChange) {
  const { address, router: name, virtualMachine } = remove
  const { meta, spec, status } = (await callApi(getRouter, { name })).router!
  if (!spec.exit) throw new Error(`router ${name} has no external network; edit the router first`)

  // Other addresses of the router may have changed, as when several are released together.
  const current = status.floatingAddresses.find((one) => one.address === address)
  if (current?.virtualMachine !== virtualMachine) {
    throw new Error(`${address} was changed after this form was opened; open it again`)
  }

  const kept = spec.exit.floatingAddresses.filter((one) => one.virtualMachine !== virtualMachine)

  const exit = { ...spec.exit, floatingAddresses: add ? [...kept, add] : kept }
  return {
    name,
    ...specChanges(spec, { ...spec, exit }),
    ...sameSpec({ ...meta, uid: remove.meta.uid }),
  }
}

/** Plans again if another change came between the read and the write. */
async function applyPlan(
  change: FloatingIpChange,
  { send }: RunContext,
): Promise<UpdateRouterResponse> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send(updateRouter, await plan(change))
    } catch (error) {
      const isConflict = error instanceof ApiCallError && error.code === CODE.aborted
      if (!isConflict || attempt === ATTEMPTS) throw error
    }
  }
}

/** Applies a change and describes its result. */
async function changeFloatingIp(change: FloatingIpChange, context: RunContext): Promise<string> {
  const response = await applyPlan(change, context)
  if (!change.add) return `no longer reaches ${change.remove.virtualMachine}`

  const vm = localName(change.add.virtualMachine)
  const assigned = response.router?.status.floatingAddresses.find(
    (one) => localName(one.virtualMachine) === vm,
  )

  return `${assigned?.address} reaches ${vm}`
}

function changing<Row extends Managed>(
  changeOf: (row: Row, values: Values) => FloatingIpChange,
): Pick<Action<Row>, 'method' | 'run'> {
  return {
    method: 'UpdateRouter',
    run: (row, values, context) => changeFloatingIp(changeOf(row, values), context),
  }
}

const VM_FIELD: Field = {
  name: 'vm',
  label: 'VM',
  kind: 'choice',
  required: true,
  useOptions: useVmOptions,
}

/** Actions on assigned floating IPs. */
export const FLOATING_IP_ACTIONS: readonly Action<FloatingIp>[] = [
  {
    title: 'Reassign',
    done: 'reassigned',
    fieldsOf: () => [VM_FIELD],
    ...changing((ip: FloatingIp, { vm = '' }) => ({
      remove: ip,
      add: { virtualMachine: vm, address: ip.address },
    })),
  },
  {
    title: 'Release',
    done: 'released',
    ...changing((ip: FloatingIp) => ({ remove: ip })),
  },
]
