/** Starts, stops and restarts VMs. */
import type { RunPolicy, VirtualMachine } from '@keelson/shared/model'
import {
  callApi,
  getVirtualMachine,
  powerVirtualMachine,
  updateVirtualMachine,
} from '@keelson/shared/web'
import type { Action } from './action.ts'
import { sameResource, sameSpec } from './preconditions.ts'

function powerAction(
  action: 'Start' | 'Stop' | 'Restart',
  effect: string,
  runPolicy?: RunPolicy,
  force = false,
): Action<VirtualMachine> {
  const grace = force && { graceSeconds: 0 }
  return {
    title: action,
    done: 'requested',
    appliesTo: ({ status }) => status.phase !== (action === 'Start' ? 'Running' : 'Stopped'),
    method: 'PowerVirtualMachine',
    ...(force && { isDestructive: true }),
    ...(runPolicy && { isElsewhere: true }),
    async run({ meta }, _, { send }) {
      const { name } = meta
      const { spec, status } = (await callApi(getVirtualMachine, { name })).virtualMachine!
      const isHeld = status.conditions.some(({ type }) => type === 'Held')
      const isLibvirt = status.engine ? status.engine.name === 'libvirt' : isHeld

      if (runPolicy && !(spec.runPolicy === 'Manual' && isLibvirt)) {
        const request = { name, runPolicy, ...grace, ...sameSpec(meta) }
        const response = await send(updateVirtualMachine, request)
        return response.warning ?? effect
      }

      const seenStarts = status.starts ?? 0
      await send(powerVirtualMachine, {
        name,
        action,
        seenStarts,
        ...grace,
        ...sameResource(meta),
      })

      return effect
    },
  }
}

/** The same calls as `vm start`, `vm stop` and `vm restart`. */
export const POWER_ACTIONS: readonly Action<VirtualMachine>[] = [
  powerAction('Start', 'starts, on its previous node if possible', 'Always'),
  powerAction('Stop', 'shuts down, and is powered off if the guest does not respond', 'Halted'),
  powerAction('Restart', 'shuts down and starts again on its node'),
]

/** The same calls with `--force`. */
export const HARD_POWER_ACTIONS: readonly Action<VirtualMachine>[] = [
  {
    ...powerAction('Stop', 'is powered off at once, and loses unsaved data', 'Halted', true),
    title: 'Power off',
  },
  {
    ...powerAction('Restart', 'is power-cycled at once, and loses unsaved data', undefined, true),
    title: 'Reset',
  },
]
