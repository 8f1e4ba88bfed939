/**
 * Plans the adoption of a Cozystack cluster, in which each tenant, VM and disk is a HelmRelease
 * with the user's fields as values.
 */

/** An object as Kubernetes gives it; only the fields that are looked at. */
export interface KubeObject {
  readonly kind?: string
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly labels?: Readonly<Record<string, string>>
  }
  // biome-ignore lint/suspicious/noExplicitAny: each kind has a spec of its own.
  readonly spec?: any
}

/** The objects read from the cluster. */
export interface CozystackObjects {
  readonly releases: readonly KubeObject[]
  readonly claims: readonly KubeObject[]
  readonly volumes: readonly KubeObject[]
}

/** Whether and how one resource can be adopted. */
export interface AdoptionVerdict {
  readonly kind: string
  readonly namespace: string
  readonly name: string
  /** "taken over", "copy" or "stays". */
  readonly outcome: 'copy' | 'stays' | 'taken over'
  readonly message: string
  /** The object to make after the switch-over; absent for what is not taken over. */
  readonly object?: object
}

const GROUP = 'apps.cozystack.io'
/** Releases from versions without labels are identified by name prefix, longest first. */
const PREFIXES = {
  'virtual-machine-': 'VirtualMachine',
  'vm-instance-': 'VMInstance',
  'vm-disk-': 'VMDisk',
  'tenant-': 'Tenant',
} as const

const KINDS: ReadonlySet<string> = new Set(Object.values(PREFIXES))
/** Driver of Keelson's volumes. */
const DRIVER = 'csi.keelson.io'

interface App {
  readonly kind: string
  readonly name: string
}

/** Kind and name that a release stands for; undefined for the platform's own. */
export function identifyReleaseApp({ metadata }: KubeObject): App | undefined {
  const { [`${GROUP}/application.kind`]: kind, [`${GROUP}/application.name`]: name } =
    metadata.labels ?? {}
  if (kind && name) return { kind, name }

  const prefix = Object.keys(PREFIXES).find((one) => metadata.name.startsWith(one))
  if (!prefix) return undefined
  return {
    kind: PREFIXES[prefix as keyof typeof PREFIXES],
    name: metadata.name.slice(prefix.length),
  }
}

/** What becomes of each, tenants from the root on. */
export function planAdoption({
  claims,
  releases,
  volumes,
}: CozystackObjects): readonly AdoptionVerdict[] {
  const drivers = new Map(
    volumes.map(({ metadata, spec }) => [metadata.name, spec?.csi?.driver ?? 'another driver']),
  )

  const byClaim = new Map(
    claims.map((claim) => [`${claim.metadata.namespace}/${claim.metadata.name}`, claim]),
  )

  const verdicts = releases.flatMap((release): AdoptionVerdict[] => {
    const app = identifyReleaseApp(release)
    const namespace = release.metadata.namespace ?? ''
    if (!app) return []

    const thing = { ...app, namespace }
    if (app.kind === 'Tenant') return [tenantVerdict(thing, release)]

    if (app.kind === 'VMDisk') {
      const claim = byClaim.get(`${namespace}/${release.metadata.name}`)
      return [diskVerdict(thing, claim, drivers.get(claim?.spec?.volumeName ?? ''))]
    }

    const message = KINDS.has(app.kind)
      ? 'keeps running; it can be recreated once its disks are migrated'
      : 'Flux keeps managing its release'

    return [{ ...thing, outcome: 'stays', message }]
  })

  return verdicts.sort(
    (a, b) =>
      rankOf(a) - rankOf(b) ||
      depthOf(a) - depthOf(b) ||
      a.namespace.localeCompare(b.namespace) ||
      a.name.localeCompare(b.name),
  )
}

const ORDER = ['Tenant', 'VMDisk', 'VMInstance', 'VirtualMachine']

function rankOf({ kind }: AdoptionVerdict): number {
  const at = ORDER.indexOf(kind)
  return at < 0 ? ORDER.length : at
}

/** A tenant needs the namespace that its parent makes. */
function depthOf({ namespace }: AdoptionVerdict): number {
  return namespace === 'tenant-root' ? 0 : namespace.split('-').length
}

type Thing = Pick<AdoptionVerdict, 'kind' | 'name' | 'namespace'>

function tenantVerdict(thing: Thing, { spec }: KubeObject): AdoptionVerdict {
  const values = spec?.values ?? {}
  const quotas = Object.entries(values.resourceQuotas ?? {})
  const quota = quotas.map(([name, amount]) => `${name} ${amount}`).join(', ')
  return {
    ...thing,
    outcome: 'taken over',
    message: quota === '' ? 'without a quota' : `with its quota: ${quota}`,
    object: {
      apiVersion: `${GROUP}/v1alpha1`,
      kind: 'Tenant',
      metadata: { name: thing.name, namespace: thing.namespace },
      spec: values,
    },
  }
}

function diskVerdict(
  thing: Thing,
  claim: KubeObject | undefined,
  driver: string | undefined,
): AdoptionVerdict {
  const size = claim?.spec?.resources?.requests?.storage ?? 'unknown size'
  if (driver === DRIVER) {
    return { ...thing, outcome: 'stays', message: `${size}, already a Keelson volume` }
  }

  const where = driver === undefined ? 'no volume yet' : `on ${driver}`
  return { ...thing, outcome: 'copy', message: `${size}, ${where}: its data has to be copied` }
}
