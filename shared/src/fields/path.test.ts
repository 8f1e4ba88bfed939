import { describe, expect, it } from 'vitest'
import { fieldAt, pathsOf } from './index.ts'

const names = (path: string) => fieldAt('keelson.v1.Volume', path).steps.map(({ name }) => name)

describe('a field path in a volume', () => {
  it.each([
    ['status.phase', ['status', 'phase']],
    ['status.replicas.node', ['status', 'replicas', 'node']],
    ['status.replicas.0.node', ['status', 'replicas', '0', 'node']],
    ['meta.labels.example.com/a.b', ['meta', 'labels', 'example.com/a.b']],
  ])('%s resolves to the path segments %j', (path, steps) => {
    expect(names(path)).toEqual(steps)
  })

  it.each([
    ['spec.sizeByte', 'spec.sizeByte is not known; did you mean "sizeBytes"?'],
    ['spec.size_bytes', 'spec.size_bytes is not known; did you mean "sizeBytes"?'],
    ['spec.sizeBytes.more', 'spec.sizeBytes.more is not known: sizeBytes has no fields'],
    ['meta.createdAt.seconds', 'meta.createdAt.seconds is not known: createdAt has no fields'],
    ['', / is not known; there are meta, spec, status$/],
  ])('%s is refused', (path, problem) => {
    expect(() => names(path)).toThrow(problem)
  })
})

it.each([
  ['Volume', 'spec.pool', 'text', true],
  ['Volume', 'spec.sizeBytes', 'size', true],
  ['Volume', 'status.replicas.drbdNodeId', 'number', false],
  ['Volume', 'meta.createdAt', 'time', false],
  ['Volume', 'meta.labels.any', 'text', false],
  ['Volume', 'meta.labels', 'group', false],
  ['Volume', 'status.move', 'group', false],
  ['Node', 'spec.schedulable', 'flag', true],
  ['HardwareProfile', 'spec.any.thing', 'text', false],
])('in a %s message, the field path %s has the type %s', (message, path, type, hidesZero) => {
  expect(fieldAt(`keelson.v1.${message}`, path)).toMatchObject({ type, hidesZero })
})

it('every path that pathsOf lists for a volume resolves to a field', () => {
  const paths = pathsOf('keelson.v1.Volume')
  expect(paths).toEqual(expect.arrayContaining(['meta.name', 'status.replicas.node']))
  expect(paths.map((path) => fieldAt('keelson.v1.Volume', path).steps.length)).not.toContain(0)
})

it("enum values match case-insensitively, with or without hyphens and the enum's prefix", () => {
  const { numberOf, words } = fieldAt('keelson.v1.StoragePool', 'spec.kind')
  expect(words).toContain('file-thin')

  const [number, ...others] = [
    'file-thin',
    'FILE_THIN',
    'FileThin',
    'STORAGE_POOL_KIND_FILE_THIN',
  ].map(numberOf)

  expect(number).toBeGreaterThan(0)
  expect(new Set([number, ...others]).size).toBe(1)
  expect(numberOf('unspecified')).toBeUndefined()
})
