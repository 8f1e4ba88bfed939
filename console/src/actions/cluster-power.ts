/** Defines the dialogs that begin and end a cluster shutdown. */
import { shutDownCluster, startCluster } from '@keelson/shared/web'
import { countWithNoun } from '../format.ts'
import { listOf } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'

const CONFIRMATION = 'shut down'

/** Stops all VMs. Only the CLI, which has SSH access, also powers the servers off. */
export const SHUT_DOWN_CLUSTER: Action<Managed> = {
  title: 'Shut down cluster',
  done: 'shutting down',
  method: 'ShutDownCluster',
  fieldsOf: () => [
    {
      name: 'confirmation',
      label: 'Confirmation',
      kind: 'text',
      required: true,
      hint: `This stops the VMs of all tenants. Type "${CONFIRMATION}" to continue.`,
      validate(value) {
        if (value.trim() !== CONFIRMATION) throw new Error(`Type "${CONFIRMATION}"`)
      },
    },
    {
      name: 'force',
      label: 'Force',
      kind: 'flag',
      hint: 'Proceed although KubeVirt VMs run or other clients have volumes attached.',
    },
  ],
  async run(_, { force }, { send }) {
    const { vmCount } = await send(shutDownCluster, { force: Boolean(force) })
    return `${countWithNoun(vmCount, 'VM')} to stop. Fencing and replica rebuilds are suspended. The servers stay on.`
  },
}

/** Starts the VMs that a shutdown has stopped. */
export const START_CLUSTER: Action<Managed> = {
  title: 'Start cluster',
  done: 'starting',
  method: 'StartCluster',
  fieldsOf: () => [
    {
      name: 'without',
      label: 'Without nodes',
      kind: 'text',
      hint: 'Nodes that did not return, separated by commas. Confirm them off to let their VMs fail over.',
    },
  ],
  async run(_, { without }, { send }) {
    const { vms } = await send(startCluster, { withoutNodes: listOf(without) })
    return `${countWithNoun(vms.length, 'VM')} to start. Fencing and replica rebuilds resume.`
  },
}
