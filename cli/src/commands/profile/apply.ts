/**
 * `keelson profile apply`: apply a hardware profile's labels, reservations, pools and bridges to a
 * node.
 */
import {
  BridgeServiceService,
  NodeServiceService,
  type ObjectMeta,
  StoragePoolServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  matchingProfiles,
  profileMismatchReasons,
  type ResolvedProfile,
} from '@keelson/shared/profiles'
import { type Client, listEvery } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { type Column, renderTable } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  type Session,
  text,
  toggle,
} from '../../verb/index.ts'
import { decodeComparableSections } from '../node/hardware/index.ts'
import { checkDisks } from '../pool/disks.ts'
import type { ProfileChange } from './change.ts'
import { type Plan, type ProfileTarget, planProfile } from './plan.ts'
import { readSpecs, resolveProfileInheritance } from './read.ts'

/** `profile apply`. */
export const apply = defineVerb({
  name: 'apply',
  summary: "apply a hardware profile's labels, reservations, pools and bridges to a node",
  description:
    'Shows the changes and asks for confirmation. Pools are created only on empty disks, and ' +
    'existing resources are unchanged, so the command is safe to repeat. Without --profile, ' +
    "uses the node's assigned or matching profile.",
  args: { node: argument('name of the node', 'node') },
  flags: {
    profile: text('name', 'hardware profile to apply', { complete: 'profile' }),
    yes: toggle('skip the confirmation prompt'),
    ...mutationFlags,
  },
  examples: [
    'profile apply n1 --dry-run',
    'profile apply n1 --profile dell-r660-10nvme',
    'profile apply n1 --yes',
  ],
  async run({ args: { node: name }, flags, session }) {
    const client = await session.client()
    const { host, profile } = await look(client, name, flags.profile)
    const plan = planProfile(profile, host)
    const { createStoragePool } = StoragePoolServiceService
    for (const request of plan.pools) {
      const { diskPlans } = await client.call(createStoragePool, { ...request, dryRun: true })
      checkDisks(`pool/${name}/${request.name}`, diskPlans)
    }

    const isToDo = plan.changes.some(({ sign }) => sign !== '!')
    if (isToDo && !flags.dryRun) {
      if (!flags.yes) await confirm(session, plan)

      await carryOut(client, name, profile.name, plan)
    }

    const verb = isToDo ? (flags.dryRun ? 'would get' : 'got') : 'has'
    const outcome = `node/${name} ${verb} profile ${profile.name}\n`
    await session.print({
      json: { profile: profile.name, changes: plan.changes, applied: isToDo && !flags.dryRun },
      names: [`node/${name}`],
      human: ({ headers, paint }) =>
        plan.changes.length === 0
          ? outcome
          : renderTable(columns, plan.changes, { headers, paint, wide: false }) + outcome,
    })
  },
})

const columns: readonly Column<ProfileChange>[] = [
  {
    title: '',
    cell: ({ sign }) => sign,
    tone: (sign) => (sign === '+' ? 'good' : sign === '!' ? 'bad' : 'warning'),
  },
  { title: 'WHAT', cell: ({ what }) => what },
  { title: 'NOW', cell: ({ before }) => before },
  { title: 'THEN', cell: ({ after }) => after },
]

/** The node and its intended profile; throws FAILED_PRECONDITION if they do not match. */
async function look(
  client: Client,
  name: string,
  wanted: string | undefined,
): Promise<{ readonly host: ProfileTarget; readonly profile: ResolvedProfile }> {
  const [answer, { hardware }, specs, pools, bridges] = await Promise.all([
    client.call(NodeServiceService.getNode, { name }),
    client.call(NodeServiceService.getNodeHardware, { node: name, sections: [] }),
    readSpecs(client),
    listEvery(
      client,
      StoragePoolServiceService.listStoragePools,
      { node: name },
      (page) => page.storagePools,
    ),
    listEvery(client, BridgeServiceService.listBridges, { node: name }, (page) => page.bridges),
  ])

  const node = requireResponseField(answer.node, `node "${name}"`)
  const sections = decodeComparableSections(
    requireResponseField(hardware, `hardware of node "${name}"`),
  )

  const before = node.spec?.profile ?? ''
  const chosen = wanted ?? (before || onlyMatch(name, specs, sections))
  const profile = resolveProfileInheritance(specs, chosen)
  const others = profileMismatchReasons(profile, sections)
  if (others.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `profile "${chosen}" does not match this node`, {
      details: others.map((one) => `${one.fact} is ${one.actual}, not ${one.expected}`),
    })
  }

  const reserve = before === '' ? undefined : resolveProfileInheritance(specs, before).spec.reserve
  const namesOf = (all: readonly { readonly meta?: ObjectMeta | undefined }[]) =>
    new Set(all.map(({ meta }) => meta?.name ?? ''))

  const known = { pools: namesOf(pools), bridges: namesOf(bridges) }
  return { profile, host: { node, sections, ...known, reserve } }
}

function onlyMatch(
  node: string,
  specs: Awaited<ReturnType<typeof readSpecs>>,
  sections: ProfileTarget['sections'],
): string {
  const all = [...specs.keys()].map((name) => resolveProfileInheritance(specs, name))
  const found = matchingProfiles(all, sections).map(({ name }) => name)
  if (found.length === 1) return found[0]!
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    found.length === 0
      ? `node "${node}" matches no profile; name one with --profile`
      : `node "${node}" matches ${found.length} profiles; name one with --profile`,
    { details: found },
  )
}

async function confirm({ terminal }: Session, { changes }: Plan): Promise<void> {
  if (!terminal.ask) {
    throw usageError(
      'cannot ask for confirmation without a terminal; pass --yes',
      'try --dry-run first',
    )
  }

  const lines = changes.map(({ after, sign, what }) => `${sign} ${what}  ${after}\n`)
  const answer = await terminal.ask(`${lines.join('')}Apply this? [y/N] `)
  if (!/^y(es)?$/i.test(answer.trim())) {
    throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
  }
}

/** Each step may be there already: after an interruption the same command goes on. */
async function carryOut(
  client: Client,
  name: string,
  profile: string,
  { bridges, labels, pools }: Plan,
): Promise<void> {
  await client.call(NodeServiceService.updateNode, {
    name,
    profile,
    setLabels: { ...labels },
    removeLabels: [],
    dryRun: false,
    setTaints: [],
    removeTaints: [],
    schedulable: undefined,
  })

  for (const request of pools) {
    await client.call(StoragePoolServiceService.createStoragePool, request)
  }

  for (const request of bridges) await client.call(BridgeServiceService.createBridge, request)
}
