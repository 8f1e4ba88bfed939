/** `keelson node power`: read and switch the power of nodes through their BMCs. */
import {
  CheckNodePowerResponse,
  Node,
  NodePowerAction,
  NodeServiceService,
  SetNodePowerResponse,
} from '@keelson/shared/api'
import { listEvery } from '../../client/index.ts'
import { EXIT_CODES } from '../../errors/index.ts'
import { type Column, createTable, describe, toneOf } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  optionalArgument,
  type Session,
  toggle,
  type VerbGroup,
} from '../../verb/index.ts'
import { nodeKind, nodePhase } from './kind.ts'
import { fencingMode, powerFields, powerState } from './power-fields.ts'

/** The coordinator gives up on a power cycle before this. */
const SWITCH_TIMEOUT_MS = 180_000

const ACTIONS = {
  on: { action: NodePowerAction.NODE_POWER_ACTION_ON, done: 'powered on' },
  off: { action: NodePowerAction.NODE_POWER_ACTION_OFF, done: 'powered off' },
  cycle: { action: NodePowerAction.NODE_POWER_ACTION_CYCLE, done: 'power-cycled' },
} as const

const COLUMNS: readonly Column<Node>[] = [
  { title: 'NAME', cell: nodeKind.id },
  { title: 'PHASE', cell: nodePhase, tone: toneOf },
  { title: 'POWER', cell: ({ status }) => powerState(status?.power) },
  { title: 'FENCING', cell: ({ status }) => fencingMode(status?.power) },
  { title: 'BMC', cell: ({ status }) => status?.power?.bmcAddress ?? '' },
  { title: 'FENCERS', cell: ({ status }) => status?.power?.fencers.join(',') ?? '', wide: true },
  {
    title: 'MESSAGE',
    cell: ({ status }) => status?.power?.problem || status?.power?.notFencedReason || '',
  },
]

const args = { name: argument('name of the node', 'node') }
const force = toggle('cut the power even if the node is online or still replicating')

const status = defineVerb({
  name: 'status',
  summary: 'show the power state of nodes and whether they can be fenced',
  description:
    "With a name, reads the node's BMC now, and exits with 1 if a fencer cannot use it. Without " +
    'one, lists the results of the last regular check.',
  args: { name: optionalArgument('name of the node', 'node') },
  examples: ['node power status', 'node power status n3', 'node power status n3 -o json'],
  run: ({ args: { name }, session }) => (name === undefined ? list(session) : check(session, name)),
})

const on = defineVerb({
  name: 'on',
  summary: 'power a node on',
  description: 'The node is not fenced while it boots, for up to 10 minutes.',
  args,
  flags: mutationFlags,
  examples: ['node power on n3'],
  run: ({ args, flags, session }) => change(session, 'on', args.name, flags),
})

const off = defineVerb({
  name: 'off',
  summary: "cut a node's power without a shutdown",
  description: 'An offline node is also confirmed off, so that its VMs and volumes fail over.',
  args,
  flags: { force, ...mutationFlags },
  examples: ['node power off n3', 'node power off n3 --force --dry-run'],
  run: ({ args, flags, session }) => change(session, 'off', args.name, flags),
})

const cycle = defineVerb({
  name: 'cycle',
  summary: "cut a node's power, then power it on",
  description: 'The node is not fenced while it boots, for up to 10 minutes.',
  args,
  flags: { force, ...mutationFlags },
  examples: ['node power cycle n3', 'node power cycle n3 --force'],
  run: ({ args, flags, session }) => change(session, 'cycle', args.name, flags),
})

export const power: VerbGroup = {
  name: 'power',
  summary: 'control the power of nodes through IPMI or Redfish',
  verbs: [status, on, off, cycle],
}

async function list(session: Session): Promise<void> {
  const client = await session.client()
  const items = await listEvery(client, NodeServiceService.listNodes, {}, (page) => page.nodes)

  await session.print({
    json: { nodes: items.map((node) => Node.toJSON(node)) },
    names: items.map((node) => `node/${nodeKind.id(node)}`),
    human: (style) => createTable(COLUMNS, style).rows(items),
  })
}

async function check(session: Session, name: string): Promise<void> {
  const client = await session.client()
  session.progress.show(`reading the BMC of ${name}`)

  const response = await client.call(NodeServiceService.checkNodePower, { name })
  session.progress.clear()

  const result = response.node?.status?.power
  await session.print({
    json: CheckNodePowerResponse.toJSON(response),
    names: [`node/${name}`],
    human({ paint }) {
      const to = describe(paint)
      to.fields(powerFields(result))
      return to.text()
    },
  })

  if (result?.problem) session.endWith(EXIT_CODES.other)
}

async function change(
  session: Session,
  verb: keyof typeof ACTIONS,
  name: string,
  { dryRun, force = false }: { readonly dryRun: boolean; readonly force?: boolean },
): Promise<void> {
  const { action, done } = ACTIONS[verb]
  const client = await session.client()
  session.progress.show(`waiting for the BMC of ${name}`)

  const response = await client.call(
    NodeServiceService.setNodePower,
    { name, action, force, dryRun },
    session.givenTimeoutMs ?? SWITCH_TIMEOUT_MS,
  )

  session.progress.clear()

  if (dryRun) {
    for (const warning of response.warnings) session.progress.warn(warning)
  }

  const json = SetNodePowerResponse.toJSON(response)
  await session.print(outcomeView(`node/${name}`, dryRun ? `would be ${done}` : done, json))
}
