import { expect, it } from 'vitest'
import { newRecord } from './context.ts'
import { parseEvent } from './kernel/events.ts'
import { createKernelState, findHealthProblems } from './kernel/index.ts'
import { findRecordUpdates } from './plan.ts'
import { peerRecordsOf } from './records.ts'
import { afterResend, findResend } from './skipped-writes.ts'
import { configFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const PARTNER = 'peer-node-id:1 conn-name:n2'
const THIRD = 'peer-node-id:2 conn-name:n3'

function connects(role: string, disk = 'UpToDate') {
  return [
    `connection ${PARTNER} connection:Connected role:${role}`,
    `peer-device ${PARTNER} replication:Established peer-disk:${disk}`,
  ]
}

const IS_LOST = [
  `connection ${PARTNER} connection:Connecting role:Unknown`,
  `peer-device ${PARTNER} replication:Off peer-disk:DUnknown`,
]

const STEPS_DOWN = `connection ${PARTNER} role:Secondary`
const IS_CLIENT = `peer-device ${PARTNER} peer-client:yes`
const ENDS = 'the coordinator ends the other writer'
const RESENDS = 'the agent resends'

const parse = (kind: string, text: string) =>
  parseEvent(`${kind} ${text.replace(' ', ' name:data ')}`)!

function startKernel(role: string, partnerRole = 'Primary') {
  const state = createKernelState()
  const objects = [
    `resource role:${role}`,
    'device disk:UpToDate',
    ...connects(partnerRole),
    `connection ${THIRD} connection:Connected role:Secondary`,
    `peer-device ${THIRD} replication:Established peer-disk:UpToDate out-of-sync:0`,
  ]

  for (const object of objects) state.apply(parse('exists', object))
  return state
}

/** Follows one of two primaries through the events, and returns the resync that is then due. */
function resendAfter(events: readonly string[]) {
  const profile = profileOf('9.3.5', '9.34.0')
  let state = startKernel('Primary')
  let config = configFixture(2, {}, { primary: true, hasSecondPrimary: true })
  let record = { ...newRecord(config), peers: peerRecordsOf(config) }

  const dueResend = () => findResend(record, state.find('data'))

  const remember = () => {
    const kernel = state.find('data')
    const unused = { configHash: '', twoPrimaries: true, isDue: () => true }
    record = { ...record, ...findRecordUpdates({ ...unused, config, kernel, profile, record }) }
  }

  for (const event of events) {
    remember()

    if (event === ENDS) config = configFixture(2, {}, { primary: true })
    else if (event === RESENDS) record = { ...record, ...afterResend(record, dueResend()!) }
    else if (event === 'restart') state = startKernel('Primary', 'Secondary')
    else state.apply(parse('change', event))
  }

  remember()

  const resend = dueResend()
  if (resend === undefined) return 'nothing'
  return `${resend.isFull ? 'all' : 'the marked'} blocks to ${resend.peer.name}`
}

it.each([
  ['nothing', 'steps down', [STEPS_DOWN, ENDS]],
  ['nothing', 'steps down and leaves', [STEPS_DOWN, ...IS_LOST, ...connects('Secondary'), ENDS]],
  ['nothing', 'is lost, but may still complete its writes', IS_LOST],
  ['nothing', 'returns as a primary', [...IS_LOST, ...connects('Primary'), STEPS_DOWN, ENDS]],
  ['the marked blocks to n3', 'is lost', [...IS_LOST, ENDS]],
  ['nothing', 'returns after that resync', [...IS_LOST, ENDS, RESENDS, ...connects('Secondary')]],
  ['all blocks to n3', 'returns as a secondary', [...IS_LOST, ...connects('Secondary')]],
  ['all blocks to n3', 'returns before that resync', [...IS_LOST, ENDS, ...connects('Secondary')]],
  [
    'all blocks to n3',
    'returns and leaves again',
    [...IS_LOST, ...connects('Secondary'), ...IS_LOST, ENDS],
  ],
  [
    'all blocks to n3',
    'reboots, is promoted again and steps down',
    [...IS_LOST, ...connects('Secondary'), ...connects('Primary'), STEPS_DOWN, ENDS],
  ],
  ['all blocks to n3', 'ends while the agent is down', ['restart', ENDS]],
  ['nothing', 'has caused a full resync already', ['restart', ENDS, RESENDS]],
  [
    'the marked blocks to n3',
    'returns without a disk',
    [IS_CLIENT, ...IS_LOST, ...connects('Secondary', 'Diskless'), ENDS],
  ],
  ['nothing', 'is lost, and this node is demoted', [...IS_LOST, ENDS, 'resource role:Secondary']],
])('resends %s if the other primary %s', (expected, _, events) => {
  expect(resendAfter(events)).toBe(expected)
})

it.each([
  ['yes', ['reconnect']],
  ['no', []],
])('lets a third replica undo marked writes only once it has quorum: %s', (quorum, remedies) => {
  const state = startKernel('Secondary')
  const events = [`device quorum:${quorum}`, `${connects('Primary')[1]} out-of-sync:0`, IS_LOST[1]!]
  for (const event of [...events, `${connects('Primary')[1]} out-of-sync:4`]) {
    state.apply(parse('change', event))
  }

  const resources = [state.find('data')!]
  const { history } = findHealthProblems(resources, new Map(), 0)
  const { problems } = findHealthProblems(resources, history, 60_000)
  expect(problems.map(({ remedy }) => remedy)).toEqual(remedies)
})
