/** Compares the effects that a dry run names with what the nodes and the status then show. */
import { isDeepStrictEqual } from 'node:util'
import type { Deletions, Effects } from '@keelson/shared/api'
import { typeOf } from '@keelson/shared/fields'
import { type Finding, localName } from '@keelson/shared/model'
import { presentSpecs } from '@keelson/shared/node-items'
import type { TestCluster } from './cluster.ts'
import type { Request } from './random-requests.ts'

interface Consequences {
  readonly deletions?: Deletions
  readonly effects?: Effects
}

/** These ask for the stop of the VM that they name. */
const STOPPING = ['DeleteVirtualMachine', 'PowerVirtualMachine', 'UpdateVirtualMachine']

/** These operations stop their VM once its new disk is written. */
const STOPPING_LATER = ['VirtualMachineReinstall', 'VirtualMachineRescue']

/** The running guests with their devices, by UID, and the reasons of the findings. */
export async function observe(cluster: TestCluster) {
  const { state } = cluster
  const operations = [...state.table('operation').values()].filter(
    ({ phase }) => phase === 'Running',
  )

  return {
    guests: guestsOf(cluster),
    // Earlier requests began these, and they reach their next step at any time.
    awaitingStop: operations
      .filter(({ kind }) => STOPPING_LATER.includes(kind))
      .map(({ subject }) => subject),
    hasScheduledRun: [...state.table('schedule').values()].some(({ status }) => status.currentRun),
    reasons: (await cluster.findings()).map(({ reason }) => reason),
  }
}

function guestsOf({ agents, state }: TestCluster) {
  const names = new Map(
    [...state.virtualMachines.values()].map(({ meta }) => [meta.uid, meta.name]),
  )

  return new Map(
    agents.flatMap(({ desired, guests }) =>
      [...presentSpecs('machine', desired()?.items ?? [])]
        .filter(([uid]) => guests.has(uid))
        .map(([uid, { disks, interfaces }]) => {
          const devices = [
            ...disks.filter(({ files }) => !files).map(({ name }) => `disk ${name}`),
            ...interfaces.map(({ name }) => `interface ${name}`),
          ]

          const id = names.get(uid) ?? ''
          return [uid, { id, name: localName(id), devices }] as const
        }),
    ),
  )
}

/** The consequences of a dry run; undefined if it is refused, or the method reports none. */
export async function predict(cluster: TestCluster, tenant: string, [method, fields]: Request) {
  const response = typeOf(`keelson.v1.${method}Response`).field
  if (!('effects' in response || 'deletions' in response)) return undefined

  return cluster
    .submit(method, { ...fields, dryRun: true }, tenant)
    .then(consequencesOf, () => undefined)
}

function consequencesOf({ deletions, effects }: Consequences) {
  return { deletions, effects }
}

/** What an accepted request has done without saying so, or has said unlike its dry run. */
export function unannounced(
  cluster: TestCluster,
  [method]: Request,
  run: {
    readonly observed: Awaited<ReturnType<typeof observe>>
    readonly predicted: Awaited<ReturnType<typeof predict>>
    readonly response: object
    readonly findings: readonly Finding[]
  },
): string[] {
  const actual = consequencesOf(run.response)
  const { items = [] } = actual.effects ?? {}
  const problems: string[] = []
  if (!isDeepStrictEqual(run.predicted ?? consequencesOf({}), actual)) {
    problems.push(
      `the dry run said ${JSON.stringify(run.predicted)}, not ${JSON.stringify(actual)}`,
    )
  }

  const guests = guestsOf(cluster)
  for (const [uid, { devices, id, name }] of run.observed.guests) {
    const said = items.filter(({ subject }) => localName(subject.slice('vm/'.length)) === name)
    const says = (text: string) => said.some(({ message }) => message.includes(text))
    const after = guests.get(uid)

    const isAsked = STOPPING.includes(method) || run.observed.awaitingStop.includes(`vm/${id}`)
    if (!after && !isAsked && !says(' stops') && !says(' restarts')) {
      problems.push(`${name} has stopped`)
    }

    for (const device of after ? devices : []) {
      const isGone = !after?.devices.includes(device)
      if (isGone && !says(`loses its ${device}`)) problems.push(`${name} has lost its ${device}`)
    }
  }

  const named = new Set([
    ...run.observed.reasons,
    ...(run.observed.hasScheduledRun ? ['ScheduleFailed'] : []),
    ...items.map(({ finding }) => finding),
  ])

  const findings = run.findings.filter(({ reason }) => !named.has(reason))
  return [...problems, ...findings.map(({ reason }) => `the finding ${reason} is new`)]
}
