/**
 * Template functions for the archives of CloudNativePG. An archive is a directory in the app's
 * bucket with base backups and an unbroken WAL. A second database must never write to it, so each
 * app gets a new one whenever it is created, enables backups or changes its major version.
 */
import { hash } from 'node:crypto'
import { UPDATE_POLICY } from './annotations.ts'
import { SEARCH_SCRIPT } from './barman-search.ts'

const PLUGIN = 'barman-cloud.cloudnative-pg.io'
/** The sidecar of the bundles' plugin, which has Python and an S3 client. */
export const BARMAN_IMAGE = 'ghcr.io/cloudnative-pg/plugin-barman-cloud-sidecar:v0.13.0'

interface Plugin {
  readonly name: string
  readonly parameters?: { readonly serverName?: string }
}

/** An existing Cluster, or an empty map. */
interface Cluster {
  readonly metadata?: { readonly generation?: bigint }
  readonly spec?: { readonly imageName?: string; readonly plugins?: readonly Plugin[] }
  readonly status?: {
    readonly conditions?: readonly Readonly<Record<'message' | 'reason' | 'type', string>>[]
  }
}

interface SecretKey {
  readonly name: string
  readonly key: string
}

/** What a restore looks for, and where. */
interface Search {
  /** The Job's name, and the labels of its pod. */
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly resources: object
  /** The `configuration` of an ObjectStore. */
  readonly store: {
    readonly destinationPath: string
    readonly endpointURL?: string
    readonly endpointCA?: SecretKey
    readonly s3Credentials: Readonly<Record<'accessKeyId' | 'secretAccessKey', SecretKey>>
  }
  readonly oldName: string
  readonly recoveryTime: string
  /** The major version that the backup must have; empty for any. */
  readonly version?: string
}

interface SearchPod {
  readonly status?: {
    readonly phase?: string
    readonly containerStatuses?: readonly {
      readonly state?: { readonly terminated?: { readonly message?: string } }
    }[]
  }
}

/** The major version in the tag of a Cluster's image; 0 without one. */
export function imageMajor({ spec }: Cluster): bigint {
  return BigInt(/:(\d+)[^:/]*(?:@.*)?$/.exec(spec?.imageName ?? '')?.[1] ?? 0)
}

/** The archive of the Cluster `name` once it runs the version `major`. `uid` is the app's. */
export function archiveName(cluster: Cluster, name: string, major: bigint, uid: string): string {
  const archiver = cluster.spec?.plugins?.find((plugin) => plugin.name === PLUGIN)
  if (archiver && imageMajor(cluster) === major) return archiver.parameters?.serverName ?? name

  // Applying this name raises the generation, so it is never chosen a second time.
  const suffix = hash('sha256', `${uid} ${cluster.metadata?.generation ?? 0}`).slice(0, 8)
  return `${name}-v${major}-${suffix}`
}

/** Why the Cluster's WAL or its last base backup did not reach the archive; empty if they did. */
export function archiveFailure({ status }: Cluster): string {
  const failed = status?.conditions?.find(
    ({ reason, type }) =>
      ['ContinuousArchiving', 'LastBackupSucceeded'].includes(type) && reason.includes('Fail'),
  )

  return failed?.message ?? ''
}

/** The Job that asks the bucket which archive to restore. It retries until one fits. */
export function archiveSearch(search: Search): object {
  const { labels, name, oldName, recoveryTime, resources, store, version = '' } = search
  const { destinationPath, endpointCA, endpointURL = '', s3Credentials } = store
  const fromSecret = (variable: string, secretKeyRef: SecretKey): object => ({
    name: variable,
    valueFrom: { secretKeyRef },
  })

  // Kubernetes would expand $(NAME) in plain text.
  const request = { destinationPath, endpointURL, oldName, recoveryTime, version }
  const container = {
    name: 'search',
    image: BARMAN_IMAGE,
    command: ['python3', '-c', SEARCH_SCRIPT, Buffer.from(JSON.stringify(request)).toString('hex')],
    env: [
      fromSecret('AWS_ACCESS_KEY_ID', s3Credentials.accessKeyId),
      fromSecret('AWS_SECRET_ACCESS_KEY', s3Credentials.secretAccessKey),
      ...(endpointCA ? [fromSecret('ENDPOINT_CA', endpointCA)] : []),
      { name: 'AWS_EC2_METADATA_DISABLED', value: 'true' },
    ],
    resources,
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  }

  const pod = {
    restartPolicy: 'OnFailure',
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 26,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [container],
  }

  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, annotations: { [UPDATE_POLICY]: 'replace' } },
    spec: { backoffLimit: 1_000_000, template: { metadata: { labels }, spec: pod } },
  }
}

/** A map with the key `archive` once one of the Job's pods has found it. */
export function searchResult(pods: { readonly items: readonly SearchPod[] }): object {
  const finished = pods.items.find(({ status }) => status?.phase === 'Succeeded')
  const archive = finished?.status?.containerStatuses?.[0]?.state?.terminated?.message
  return archive ? { archive } : {}
}
