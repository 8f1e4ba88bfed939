import { describe, expect, it } from 'vitest'
import { differenceText, diffSpecs, mergeManifestValue, parseManifests } from './index.ts'

const NOUNS = [
  { name: 'class', resource: 'StorageClass' },
  { name: 'volume', resource: 'Volume' },
  { name: 'completion' },
] as const

describe('a manifest file', () => {
  it.each([
    [
      'the output of a show command',
      'volume: {meta: {name: a, uid: x}, spec: {replicas: 2}, status: {}}',
    ],
    [
      'the output of a list command',
      'volumes: [{meta: {name: a}, spec: {replicas: 2}}]\nresourceVersion: "7"',
    ],
    ['a Kubernetes-style document', 'kind: Volume\nmetadata: {name: a}\nspec: {replicas: 2}'],
    [
      'empty YAML documents around the resource',
      '---\n---\nvolume: {meta: {name: a}, spec: {replicas: 2}}\n---\n',
    ],
    [
      'a status with a numeric enum value',
      'volume: {meta: {name: a}, spec: {replicas: 2}, status: {phase: 2}}',
    ],
  ])('is parsed when it contains %s', async (_, text) => {
    const manifests = await parseManifests(text, 'a.yaml', NOUNS)
    expect(manifests).toMatchObject([{ noun: NOUNS[1], name: 'a', spec: { replicas: 2 } }])
  })

  it('may give sizes with units, which are converted to bytes', async () => {
    const text = 'volume: {meta: {name: a}, spec: {size_bytes: 1.5GiB}}'
    const [manifest] = await parseManifests(text, 'a.yaml', NOUNS)
    expect(manifest?.spec).toEqual({ sizeBytes: '1610612736' })
  })

  it('may contain resources of several kinds in one YAML document', async () => {
    const text = 'volumes: [{meta: {name: a}}]\nstorageClass: {meta: {name: b}, spec: {}}'
    const names = (await parseManifests(text, 'a.yaml', NOUNS)).map(({ name, noun }) => [
      noun,
      name,
    ])

    expect(names).toEqual([
      [NOUNS[1], 'a'],
      [NOUNS[0], 'b'],
    ])
  })

  it.each([
    ['- 1', 'a.yaml has no resource in it'],
    ['volum: {}', 'a.yaml: volum is not known; did you mean "volume"?'],
    ['volumes: {}', 'a.yaml: volumes is not a list'],
    ['kind: Volum', 'a.yaml: kind "Volum" is not known; did you mean "Volume"?'],
    ['volume: {spec: {}}', 'a.yaml: volume: meta.name is missing'],
    [
      'volume: {meta: {name: a}, spec: {sizeByte: 1}}',
      'a.yaml: volume "a": spec.sizeByte is not known; did you mean "sizeBytes"?',
    ],
    [
      'volume: {meta: {name: a}, spec: {sizeBytes: 1GiX}}',
      'a.yaml: volume "a": spec.sizeBytes is the text "1GiX", not a number',
    ],
    [
      'volume: {meta: {name: a}, spec: {sizeBytes: 20}}',
      'a.yaml: volume "a": sizeBytes: 20 has no unit, so it would be bytes; did you mean 20GiB?',
    ],
  ])('is refused if it has the invalid content %s', async (text, message) => {
    await expect(parseManifests(text, 'a.yaml', NOUNS)).rejects.toThrow(message)
  })
})

it('merging a manifest into a spec keeps omitted fields, unsets null fields, and matches list items by name', () => {
  const base = {
    a: 1,
    b: { c: 2, d: 3 },
    disks: [{ name: 'x', bus: 'v' }, { name: 'y' }],
    e: [1, 2],
  }

  const value = { b: { c: null, f: 4 }, disks: [{ name: 'y', size: 1 }, { name: 'x' }], e: [3] }
  expect(mergeManifestValue(base, value)).toEqual({
    a: 1,
    b: { d: 3, f: 4 },
    e: [3],
    disks: [
      { name: 'y', size: 1 },
      { name: 'x', bus: 'v' },
    ],
  })
})

it('the diff of two specs lists each changed field, and formats sizes with units', () => {
  const before = { sizeBytes: '1073741824', open: true, same: { a: 1 }, labels: { a: 'b' } }
  const after = { sizeBytes: '2147483648', same: { a: 1 }, labels: { c: 'd' }, count: 3 }
  expect(diffSpecs(before, after, 'spec').map(differenceText)).toEqual([
    'spec.sizeBytes 1GiB → 2GiB',
    'spec.open true → false',
    'spec.labels.a b → unset',
    'spec.labels.c unset → d',
    'spec.count 0 → 3',
  ])
})
