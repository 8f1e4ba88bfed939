/** CSI calls that create, list, expand and delete volumes. */
import {
  type DeepPartial,
  type PlacementRules,
  ReplicaPhase,
  type Volume,
  VolumeAccess,
  VolumePhase,
} from '@keelson/shared/api'
import { NODE_SEGMENT, parseVolumeCapability, requiredName } from '@keelson/shared/csi'
import type {
  Volume as CsiVolume,
  ControllerService as Methods,
  VolumeContentSource,
} from '@keelson/shared/csi-api'
import { ifFound, isCode, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { cloneSnapshotName } from '@keelson/shared/model'
import {
  type Cluster,
  isReplicated,
  reachLabelsOfVolume,
  resolveClassStorage,
  volumeWriterNodes,
} from '../cluster/index.ts'
import { paginateByName } from './page.ts'
import {
  type ClassParameters,
  candidateNodeSets,
  chooseSizeBytes,
  claimLabels,
  parseClassParameters,
  requestedClaim,
  resolveVolumeOwner,
  toKeelsonName,
  type VolumeOwner,
} from './request.ts'
import { statefulSetSpread } from './statefulset-spread.ts'
import { waitForDeletion, waitForResource } from './wait.ts'

type Handlers = Pick<
  ServiceHandlers<Methods>,
  'controllerExpandVolume' | 'createVolume' | 'deleteVolume' | 'listVolumes'
>

export function volumeHandlers(cluster: Cluster, labelsNodes: boolean): Handlers {
  const { api, volumes } = cluster
  return {
    async createVolume(request, context) {
      const name = toKeelsonName(requiredName('name', request.name))
      if (request.volumeCapabilities.length === 0) parseVolumeCapability(undefined)

      for (const capability of request.volumeCapabilities) parseVolumeCapability(capability)
      const source = await sourceOf(cluster, request.volumeContentSource)
      const wanted: Wanted = {
        name,
        source,
        classParameters: parseClassParameters(request.parameters),
        ...forClaim(request.parameters),
        owner: resolveVolumeOwner(request.name, request.parameters, cluster.tenants.all()),
        sizeBytes: chooseSizeBytes(request.capacityRange, source?.sizeBytes),
      }

      const { replicas, rules, storageClass } = await resolveClassStorage(
        cluster,
        wanted.classParameters,
      )
      if (replicas > 1 || source) {
        // With local access, the pod can start on its node only if that has a replica.
        const [podNodes = []] = candidateNodeSets(request.accessibilityRequirements)
        const isLocal = rules?.access !== VolumeAccess.VOLUME_ACCESS_REMOTE
        const preferredNode = isLocal && podNodes.length === 1 ? podNodes[0] : undefined
        await make(cluster, { ...wanted, preferredNode }, [[]])
      } else {
        // A request with nodes gets no default class, so it has to name the class.
        const classParameters = { ...wanted.classParameters, storageClass }
        const places = candidateNodeSets(request.accessibilityRequirements)
        await make(cluster, { ...wanted, classParameters }, places)
      }

      const volume = await waitForResource(
        volumes,
        { ...volumeWaitTarget(name), isSettled: isReady },
        context,
      )

      const created = csiVolume(volume!, labelsNodes)
      return { volume: { ...created, contentSource: request.volumeContentSource } }
    },

    async deleteVolume({ volumeId }, context) {
      const name = requiredName('volume_id', volumeId)
      const { volume } = (await ifFound(api.volumes.deleteVolume({ name }))) ?? {}
      if (volume) await waitForDeletion(volumes, volumeWaitTarget(name), volume.meta!, context)
      return {}
    },

    async listVolumes({ maxEntries, startingToken }) {
      const there = [...volumes.all().values()].filter(({ meta }) => !meta?.deletionRequestedAt)
      const { items, nextToken } = paginateByName(there, maxEntries, startingToken)
      const entries = items.map((volume) => ({
        volume: csiVolume(volume, labelsNodes),
        status: { publishedNodeIds: [...volumeWriterNodes(volume)] },
      }))

      return { entries, nextToken }
    },

    async controllerExpandVolume({ capacityRange, volumeCapability, volumeId }, context) {
      const name = requiredName('volume_id', volumeId)
      if (!capacityRange) throw new KeelsonError('INVALID_ARGUMENT', 'capacity_range is missing')

      const { volume } = await api.volumes.getVolume({ name })
      const sizeBytes = chooseSizeBytes(capacityRange, volume?.spec?.sizeBytes)
      const grown = await api.volumes.resizeVolume({ name, sizeBytes }).catch(refuseSize)
      const hasGrown = (item: Volume | undefined) =>
        item === undefined || item.status!.actualSizeBytes >= sizeBytes

      const revision = grown.volume?.meta?.resourceVersion
      await waitForResource(
        volumes,
        { ...volumeWaitTarget(name), revision, isSettled: hasGrown },
        context,
      )

      const nodeExpansionRequired = volumeCapability?.accessType?.$case !== 'block'
      return { capacityBytes: sizeBytes, nodeExpansionRequired }
    },
  }
}

/** Without free space, nothing was resized. Only this code lets a claim lower its request again. */
function refuseSize(error: unknown): never {
  if (!isCode(error, 'RESOURCE_EXHAUSTED')) throw error

  const { details, message } = KeelsonError.from(error)
  throw new KeelsonError('OUT_OF_RANGE', message, { details })
}

/** What a new volume begins with. */
interface Source {
  readonly kind: 'snapshot' | 'volume'
  /** As the API's responses spell it. */
  readonly name: string
  readonly uid: string
  readonly sizeBytes: bigint
}

async function sourceOf(
  { api }: Cluster,
  content: VolumeContentSource | undefined,
): Promise<Source | undefined> {
  const { type } = content ?? {}
  if (type?.$case === 'snapshot') {
    const name = requiredName('snapshot_id', type.value.snapshotId)
    const { snapshot } = await api.snapshots.getSnapshot({ name })
    const { meta, status } = snapshot!
    return { kind: 'snapshot', name: meta!.name, uid: meta!.uid, sizeBytes: status!.sizeBytes }
  }

  if (type === undefined) return undefined

  const name = requiredName('volume_id', type.value.volumeId)
  const { volume } = await api.volumes.getVolume({ name })
  const { meta, spec } = volume!
  return { kind: 'volume', name: meta!.name, uid: meta!.uid, sizeBytes: spec!.sizeBytes }
}

interface Wanted {
  readonly name: string
  readonly labels: Record<string, string>
  readonly owner: VolumeOwner
  /** How it stands to other volumes. */
  readonly rules: DeepPartial<PlacementRules> | undefined
  readonly sizeBytes: bigint
  readonly source: Source | undefined
  readonly classParameters: ClassParameters
  readonly preferredNode?: string | undefined
}

/** What follows from the claim that a volume is made for. */
function forClaim(parameters: Readonly<Record<string, string>>): Pick<Wanted, 'labels' | 'rules'> {
  const [namespace = '', name = ''] = requestedClaim(parameters)
  const { labels, rules } = statefulSetSpread(namespace, name)
  return { labels: { ...claimLabels(parameters), ...labels }, rules }
}

/** Creates a volume in the first location with capacity; idempotent. */
async function make(
  cluster: Cluster,
  wanted: Wanted,
  [nodes = [], ...others]: readonly (readonly string[])[],
): Promise<void> {
  const { api } = cluster
  const { labels, name, owner, preferredNode, rules, sizeBytes, source, classParameters } = wanted
  const { pool, replicas, storageClass } = classParameters
  const copy = { ...owner, labels, replicas, sizeBytes, storageClass }
  try {
    if (source?.kind === 'snapshot') {
      await api.snapshots.restoreSnapshot({ ...copy, snapshot: source.name, volume: name })
    } else if (source) {
      await api.volumes.cloneVolume({ ...copy, volume: source.name, name })
    } else {
      const spec = { nodes: [...nodes], pool, replicas, rules, sizeBytes, storageClass }
      await api.volumes.createVolume({
        ...owner,
        labels,
        name,
        preferredNode,
        spec,
        omitReport: true,
      })
    }
  } catch (error) {
    if (isCode(error, 'RESOURCE_EXHAUSTED') && others.length > 0) {
      return make(cluster, wanted, others)
    }

    if (!isCode(error, 'ALREADY_EXISTS')) throw error

    // CSI identifies a retry by the name, which Keelson does not do for a copy. The pod may also
    // have been scheduled to another node since the first attempt.
    const { volume } = await api.volumes.getVolume({ name })
    if (!isSame(volume!, wanted)) throw error
  }
}

function isSame({ meta, spec }: Volume, { sizeBytes, source, classParameters }: Wanted): boolean {
  const { storageClass } = classParameters
  if (spec!.sizeBytes !== sizeBytes) return false
  if (storageClass !== '' && spec!.storageClass !== storageClass) return false
  if (classParameters.replicas > 0 && spec!.replicas !== classParameters.replicas) return false

  // A clone is restored from a hidden snapshot, whose name records the UID of the source.
  const snapshot =
    source?.kind === 'volume' ? cloneSnapshotName(source.uid, meta!.uid) : source?.name

  return spec!.sourceSnapshot === (snapshot ?? '')
}

function isReady(item: Volume | undefined): boolean {
  return item?.status?.phase === VolumePhase.VOLUME_PHASE_READY
}

/** What is waited for, for messages. */
export function volumeWaitTarget(name: string) {
  return {
    kind: 'volume',
    name,
    problemsOf: ({ status }: Volume) => [
      ...status!.replicas
        .filter(({ phase }) => phase !== ReplicaPhase.REPLICA_PHASE_READY)
        .map(({ message, node }) => `${node}: ${message || 'not ready yet'}`),
      ...status!.conditions.filter(({ type }) => type === 'Writable').map(({ message }) => message),
    ],
  }
}

/** A volume as Kubernetes sees it. Without node labels, a replicated one has no topology. */
function csiVolume(volume: Volume, labelsNodes: boolean): CsiVolume {
  const labels = labelsNodes ? reachLabelsOfVolume(volume) : []
  const places = isReplicated(volume)
    ? labels.map((label) => ({ [label]: 'true' }))
    : volume.status!.replicas.map(({ node }) => ({ [NODE_SEGMENT]: node }))

  return {
    capacityBytes: volume.spec!.sizeBytes,
    volumeId: volume.meta!.name,
    volumeContext: {},
    contentSource: undefined,
    accessibleTopology: places.map((segments) => ({ segments })),
  }
}
