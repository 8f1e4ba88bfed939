/** The launcher of a checkout and its bundles, with a small program in place of the CLI. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, it } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')
const WORD = 'shared/src/word.ts'
const MAIN = `
async function main() {
  if (process.argv[2] === 'wait') {
    console.error('waiting')
    await process.stdin.toArray()
  }
  const { word } = await import('../../${WORD}')
  process.stdout.write(word + ' from ' + (process.argv[1].endsWith('.ts') ? 'source' : 'bundle'))
}
main()`

const run = promisify(execFile)
const env = { PATH: process.env.PATH }

let checkout: string

/** Every file gets the same modification time, as from an archive. */
function write(path: string, text: string): void {
  const file = join(checkout, path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
  utimesSync(file, 1, 1)
}

const setWord = (word: string) => write(WORD, `export const word: string = '${word}'`)
const bundles = () => globSync('node_modules/.cache/bundles/**/main.js', { cwd: checkout })

async function keelson(...wrapper: string[]): Promise<string> {
  const { stdout, stderr } = await run('env', [...wrapper, join(checkout, 'keelson')], { env })
  return stdout + stderr
}

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'keelson checkout '))

  for (const path of ['keelson', 'package.json', 'tsconfig.json']) {
    cpSync(join(ROOT, path), join(checkout, path))
  }

  for (const path of ['deploy/bin', 'deploy/local', 'deploy/npm', 'deploy/src/bundling']) {
    cpSync(join(ROOT, path), join(checkout, path), { recursive: true })
  }

  write('node_modules/.package-lock.json', '{}')

  for (const path of ['node_modules/.bin', 'node_modules/rolldown']) {
    symlinkSync(join(ROOT, path), join(checkout, path))
  }

  write('cli/src/main.ts', MAIN)
  setWord('one')
})

afterEach(() => rmSync(checkout, { recursive: true, force: true }))

it('builds only one JavaScript bundle when several programs start concurrently', async () => {
  const outputs = await Promise.all([keelson(), keelson(), keelson(), keelson()])
  expect(outputs).toEqual(Array(4).fill('one from bundle'))
  expect(bundles()).toHaveLength(1)
})

it('rebuilds the JavaScript bundle after every source edit, without deleting a bundle that a running program uses', async () => {
  const running = run(join(checkout, 'keelson'), ['wait'], { env })
  await once(running.child.stderr!, 'data')

  for (const word of ['two', 'six', 'ten']) {
    setWord(word)
    expect(await keelson()).toBe(`${word} from bundle`)
  }

  expect(bundles()).toHaveLength(3)
  running.child.stdin!.end()
  expect((await running).stdout).toBe('one from bundle')
})

it('reports broken or deleted source instead of running the previous bundle', async () => {
  await keelson()
  write(WORD, 'export const = ')
  await expect(keelson()).rejects.toThrow('SyntaxError')
  rmSync(join(checkout, WORD))
  await expect(keelson()).rejects.toThrow('ERR_MODULE_NOT_FOUND')
})

it('in a read-only checkout, runs the bundle if it is up to date, and otherwise the source', async () => {
  // A new mount namespace would keep the file systems of parallel tests mounted.
  async function readOnly(): Promise<string> {
    await run('mount', ['--bind', '-o', 'ro', checkout, checkout])
    return keelson().finally(() => run('umount', ['--lazy', checkout]))
  }

  expect(await readOnly()).toBe('one from source')
  await keelson()
  expect(await readOnly()).toBe('one from bundle')
  setWord('two')
  expect(await readOnly()).toBe('two from source')
})

it('ignores compiled code that is damaged or belongs to another version', async () => {
  const cache = join(checkout, 'cache')
  const withCache = () => keelson(`NODE_COMPILE_CACHE=${cache}`)
  await withCache()
  setWord('two')
  expect(await withCache()).toBe('two from bundle')

  const file = join(cache, `cli-${process.getuid?.()}/top-help`)
  const compiled = readFileSync(file, 'latin1')
  expect(compiled).toContain('two')
  writeFileSync(file, compiled.replaceAll('two', 'six'), 'latin1')
  expect(await withCache()).toBe('two from bundle')
})

it('preserves non-ASCII text in the bundle', async () => {
  setWord('é…✓😀')
  expect(await keelson()).toBe('é…✓😀 from bundle')
})

it('runs the source with KEELSON_FROM_SOURCE', async () => {
  expect(await keelson('KEELSON_FROM_SOURCE=1')).toBe('one from source')
})

it('explains in one line what an installation from git requires when Node.js is too old', async () => {
  write('old/node', '#!/bin/sh\necho v18.20.4')
  chmodSync(join(checkout, 'old/node'), 0o755)
  const oldNode = { PATH: join(checkout, 'old'), npm_package_resolved: checkout }
  await expect(run('deploy/npm/prepare', { cwd: checkout, env: oldNode })).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^error: .* Node 26.9 or newer, not v18.20.4; .*node@26.*\n$/),
  })
})

it.each([
  'keelson',
  'keelson-sim-agent',
  'deploy/bin/keelson-agent',
  'deploy/bin/keelson-coordinator',
])('starts the real %s from a bundle', async (program) => {
  const NODE_OPTIONS = '--import=data:text/javascript,console.log(process.argv[1]);process.exit()'
  const { stdout } = await run(join(ROOT, program), { env: { ...env, NODE_OPTIONS } })
  expect(stdout).toMatch(/\/main\.js\n$/)
})
