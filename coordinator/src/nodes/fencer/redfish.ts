/**
 * Reads and switches a server's power over Redfish. fence_redfish is not used, because it discards
 * the response to a reset and so cannot report a refusal.
 */
import { type Clock, sleep, systemClock } from '@keelson/shared/runtime'
import type { Bmc } from './config.ts'
import { type BmcDriver, type Power, SWITCH_SECONDS } from './driver.ts'
import {
  bmcError,
  callRedfish,
  fieldOf,
  type RedfishResponse,
  type RedfishService,
} from './redfish-http.ts'

const RESET = ['Actions', '#ComputerSystem.Reset'] as const
const POWER_STATES = ['On', 'Off', 'PoweringOn', 'PoweringOff', 'Paused', 'Reset'] as const
const FAILED_TASK_STATES: readonly unknown[] = ['Exception', 'Killed', 'Cancelled']
const NEEDS_ETAG: readonly number[] = [412, 428]
const POLL_MS = 1_000

type PowerState = (typeof POWER_STATES)[number]

/** The driver for a redfish:// address. */
export function redfishDriver(
  bmc: Bmc,
  signal: AbortSignal,
  clock: Clock = systemClock,
): BmcDriver {
  const service: RedfishService = { bmc, clock, signal }
  return {
    async identify() {
      const system = await getSystem(service)
      resetTargetOf(service, system)
      const identity = fieldOf(system.body, bmc.identifyBy === 'uuid' ? 'UUID' : 'SerialNumber')
      return typeof identity === 'string' ? identity.trim() : ''
    },
    async readPower() {
      const state = stateOf(await getSystem(service))
      if (state === undefined) throw bmcError('the BMC reports no known PowerState')
      return state === 'Off' ? 'Off' : 'On'
    },
    switchPower: (wanted) => switchPower(service, wanted),
  }
}

async function getSystem(service: RedfishService): Promise<RedfishResponse> {
  const { pathname } = service.bmc.url
  const response = await callRedfish(service, pathname)
  if (response.status !== 200) {
    throw bmcError(`the BMC returned HTTP ${response.status} for ${pathname}`, response.body)
  }

  if (response.body === undefined) throw bmcError("the BMC's response is not JSON")
  return response
}

function resetTargetOf({ bmc }: RedfishService, { body }: RedfishResponse): string {
  const target = fieldOf(body, ...RESET, 'target')
  if (typeof target === 'string') return target
  throw bmcError(`${bmc.url.pathname} is not a Redfish system with power control`)
}

function stateOf({ body }: RedfishResponse): PowerState | undefined {
  const reported = String(fieldOf(body, 'PowerState')).trim().toLowerCase()
  return POWER_STATES.find((state) => state.toLowerCase() === reported)
}

/** A server can be PoweringOn throughout its self-test, but is off only when the BMC says so. */
function hasReached(state: PowerState | undefined, wanted: Power): boolean {
  return state === wanted || (wanted === 'On' && state === 'PoweringOn')
}

async function switchPower(service: RedfishService, wanted: Power): Promise<void> {
  const { clock, signal } = service
  const system = await getSystem(service)
  if (hasReached(stateOf(system), wanted)) return

  const { body, headers, status } = await requestReset(service, system, wanted)
  const deadline = clock.now() + SWITCH_SECONDS * 1_000
  for (;;) {
    const state = stateOf(await getSystem(service))
    if (hasReached(state, wanted)) return

    // BMCs also refuse a change that is under way or has just finished.
    if (status >= 400 && state !== `Powering${wanted}`) {
      throw bmcError(`the BMC refused the power change with HTTP ${status}`, body)
    }

    if (status === 202 && headers.location) await checkTask(service, headers.location)

    if (clock.now() >= deadline) {
      throw bmcError(`the BMC still reports ${state ?? 'no state'} after ${SWITCH_SECONDS} s`)
    }

    await sleep(clock, POLL_MS, signal)
  }
}

async function requestReset(
  service: RedfishService,
  system: RedfishResponse,
  wanted: Power,
): Promise<RedfishResponse> {
  const target = resetTargetOf(service, system)
  // A hung node ignores a graceful shutdown, and a repeated button press would power it on again.
  const parameters = { ResetType: wanted === 'Off' ? 'ForceOff' : powerOnTypeOf(system) }
  const response = await callRedfish(service, target, { parameters })
  if (!NEEDS_ETAG.includes(response.status)) return response
  return callRedfish(service, target, { parameters, etag: system.headers.etag ?? '*' })
}

function powerOnTypeOf({ body }: RedfishResponse): string {
  const allowed = [fieldOf(body, ...RESET, 'ResetType@Redfish.AllowableValues')].flat()
  return ['On', 'ForceOn'].find((type) => allowed.includes(type)) ?? 'On'
}

/** Only the power state proves success, so a task that cannot be read is ignored. */
async function checkTask(service: RedfishService, location: string): Promise<void> {
  const task = await callRedfish(service, location).catch(() => undefined)
  if (FAILED_TASK_STATES.includes(fieldOf(task?.body, 'TaskState'))) {
    throw bmcError("the BMC's task for the power change failed", task?.body)
  }
}
