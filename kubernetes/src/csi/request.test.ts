import { NODE_SEGMENT } from '@keelson/shared/csi'
import { describe, expect, it } from 'vitest'
import {
  candidateNodeSets,
  chooseSizeBytes,
  claimLabels,
  parseClassParameters,
  resolveVolumeOwner,
  toKeelsonName,
} from './request.ts'

const GIB = 2n ** 30n
const on = (...nodes: string[]) => nodes.map((node) => ({ segments: { [NODE_SEGMENT]: node } }))

it('keeps pvc-<uid> volume names, and hashes names that are invalid in Keelson', () => {
  const claim = 'pvc-0f9c1d52-6b1e-4d8b-9d7c-1f3c5a7e9b21'
  expect(toKeelsonName(claim)).toBe(claim)
  const names = ['Upper', 'x'.repeat(128), 'global', 'minor-7', 'a b', '$(reboot)'].map(
    toKeelsonName,
  )

  expect(new Set(names).size).toBe(names.length)
  for (const name of names) expect(name).toMatch(/^csi-[0-9a-f]{40}$/)
})

it("derives a volume's tenant from the namespace of its claim", () => {
  const claim = (namespace: string) => ({
    'csi.storage.k8s.io/pvc/namespace': namespace,
    'csi.storage.k8s.io/pvc/name': 'db-0',
  })

  const tenants = new Map([['acme', {}]])
  expect(resolveVolumeOwner('pvc-0f9c', claim('tenant-acme'), tenants)).toEqual({
    tenant: 'acme',
    kubernetes: {
      kind: 'PersistentVolumeClaim',
      namespace: 'tenant-acme',
      name: 'db-0',
      uid: '0f9c',
    },
  })

  for (const namespace of ['default', 'tenant-other', '']) {
    expect(resolveVolumeOwner('pvc-0f9c', claim(namespace), tenants)).toEqual({})
  }
})

describe('a StorageClass', () => {
  it('selects the Keelson class, pool and replica count through its parameters', () => {
    const added = { 'csi.storage.k8s.io/pvc/name': 'db-0' }
    const parsed = parseClassParameters({ class: 'gold', pool: 'fast', replicas: '2', ...added })
    expect(parsed).toEqual({ storageClass: 'gold', pool: 'fast', replicas: 2 })
    expect(parseClassParameters({})).toEqual({ storageClass: '', pool: '', replicas: 0 })
  })

  it.each([
    [{ replica: '2' }, 'parameter "replica" is not known'],
    [{ replicas: 'two' }, 'replicas "two" is not a number from 1 to 8'],
    [{ replicas: '9' }, 'replicas "9"'],
  ])('is refused if it has the invalid parameters %j', (parameters, problem) => {
    expect(() => parseClassParameters(parameters)).toThrow(problem)
  })
})

it('labels a volume with the name and namespace of its PVC, unless the name is too long for a label', () => {
  const of = (name: string) =>
    claimLabels({ 'csi.storage.k8s.io/pvc/name': name, 'csi.storage.k8s.io/pvc/namespace': 'shop' })

  expect(of('db-0')).toEqual({
    'csi.keelson.io/claim-name': 'db-0',
    'csi.keelson.io/claim-namespace': 'shop',
  })
  expect(of('x'.repeat(64))).toEqual({})
  expect(claimLabels({})).toEqual({})
})

describe('the volume size', () => {
  it.each([
    ['no size is requested', undefined, 0n, GIB],
    ['a size is requested', { requiredBytes: 5n * GIB, limitBytes: 0n }, 0n, 5n * GIB],
    ['the request is not block-aligned', { requiredBytes: GIB - 1n, limitBytes: 0n }, 0n, GIB],
    ['the request is below the minimum', { requiredBytes: 1n, limitBytes: 0n }, 0n, 2n ** 20n],
    ['the source is larger', { requiredBytes: GIB, limitBytes: 0n }, 2n * GIB, 2n * GIB],
    ['only a source is given', undefined, 2n * GIB, 2n * GIB],
  ])(
    'is derived from the requested capacity range and the source size when %s',
    (_, range, least, size) => {
      expect(chooseSizeBytes(range, least)).toBe(size)
    },
  )

  it('is refused if it is negative or exceeds the limit', () => {
    const range = { requiredBytes: GIB, limitBytes: GIB }
    expect(() => chooseSizeBytes(range, 2n * GIB)).toThrow(
      'the volume needs 2 GiB, which exceeds the requested limit of 1 GiB',
    )
    expect(() => chooseSizeBytes({ requiredBytes: -1n, limitBytes: 0n })).toThrow('negative')
  })
})

it('volume placement tries the preferred node of the CSI topology requirement first, then all requisite nodes', () => {
  expect(candidateNodeSets(undefined)).toEqual([[]])
  expect(candidateNodeSets({ requisite: on('a', 'b'), preferred: [] })).toEqual([['a', 'b']])
  expect(candidateNodeSets({ requisite: on('a', 'b'), preferred: on('b', 'a') })).toEqual([
    ['b'],
    ['a', 'b'],
  ])
  expect(candidateNodeSets({ requisite: on('a'), preferred: on('a') })).toEqual([['a']])
})
