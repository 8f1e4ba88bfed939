/**
 * A tenant-owned kind is registered in at most five shared lists. Such a list names the three kinds
 * that have nothing special about them: routers, load balancers and security groups.
 */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { readSources } from './tidy/index.ts'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
const KINDS = [/router/i, /load[-_]?balancer/i, /security[-_]?group/i]
/** The logic of networking itself, which a kind of another area does not touch. */
const NETWORKING = /\/networks?\/|\/limits\/desired-state\.ts$/

it('the source has at most five central lists of resource kinds, and CONTRIBUTING.md names them', () => {
  const lists = readSources(ROOT)
    .filter(({ kind, path }) => kind === 'product' && /\/src\/.*\.tsx?$/.test(path))
    .filter(({ path, text }) => !NETWORKING.test(path) && KINDS.every((name) => name.test(text)))
    .map(({ path }) => path)

  const guide = readFileSync(`${ROOT}/CONTRIBUTING.md`, 'utf8')
  expect(lists).toContain('coordinator/src/kinds/registry.ts')
  expect(lists.filter((path) => !guide.includes(path))).toEqual([])
  expect(lists.length).toBeLessThanOrEqual(5)
})
