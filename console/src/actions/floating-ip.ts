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
  cli,
  type Field,
  optionOf,
  type UseOptions,
  useRouters,
  useVmOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { withEffects } from './consequences.ts'
import { sameSpec } from './preconditions.ts'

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
  return { name, spec: { ...spec, exit }, ...sameSpec({ ...meta, uid: remove.meta.uid }) }
}

/** Plans again if another change came between the read and the write. */
async function applyPlan(change: FloatingIpChange, dryRun: boolean): Promise<UpdateRouterResponse> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await callApi(updateRouter, { ...(await plan(change)), dryRun })
    } catch (error) {
      const isConflict = error instanceof ApiCallError && error.code === CODE.aborted
      if (!isConflict || attempt === ATTEMPTS) throw error
    }
  }
}

/** Applies a change and describes its result. */
async function changeFloatingIp(change: FloatingIpChange, dryRun: boolean): Promise<string> {
  const response = await applyPlan(change, dryRun)
  if (!change.add) return withEffects(`no longer reaches ${change.remove.virtualMachine}`, response)

  const vm = localName(change.add.virtualMachine)
  const assigned = response.router?.status.floatingAddresses.find(
    (one) => localName(one.virtualMachine) === vm,
  )

  return withEffects(`${assigned?.address} reaches ${vm}`, response)
}

/** The CLI command for a change. It lists all floating IPs that the router keeps. */
async function floatingIpCommand(change: FloatingIpChange): Promise<string> {
  const { name, spec } = await plan(change)
  const all = spec.exit.floatingAddresses.map(({ address, virtualMachine }) =>
    address ? `${virtualMachine}=${address}` : virtualMachine,
  )

  return cli('router update', [name], { 'floating-ip': all.length > 0 ? all : 'none' })
}

function changing<Row extends Managed>(
  changeOf: (row: Row, values: Values) => FloatingIpChange,
): Pick<Action<Row>, 'method' | 'run' | 'commandOf'> {
  return {
    method: 'UpdateRouter',
    commandOf: (row, values) => floatingIpCommand(changeOf(row, values)),
    run: (row, values, dryRun) => changeFloatingIp(changeOf(row, values), dryRun),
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
