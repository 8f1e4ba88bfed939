/** Runs the release check as a process, on small suites in a Git repository of their own. */
import { execFileSync, type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { parseRecords, RESULTS_FILE } from './results.ts'
import { STATUS_PAGE } from './status-page.ts'
import type { Catalog, Step } from './steps.ts'

const ENV = { PATH: `${resolve('node_modules/.bin')}:${process.env.PATH}` }

let root: string

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-release-'))
})

afterEach(() => rmSync(root, { recursive: true }))

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text)
}

function read(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

function git(...args: string[]): string {
  const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org']
  return execFileSync('git', [...identity, ...args], {
    cwd: root,
    env: ENV,
    encoding: 'utf8',
  }).trim()
}

function commit(): string {
  git('add', '.')
  git('commit', '--message=change')
  return git('rev-parse', 'HEAD')
}

/** A suite that logs its start. Its load makes it run alone. */
function suite(name: string, script = 'true'): Step {
  const command = ['sh', '-c', `echo ${name} >>started.log; ${script}`]
  return { name, command, tier: 'test', topics: [], load: 10_000 }
}

function started(): string[] {
  return read('started.log').split('\n').filter(Boolean)
}

/** Returns the first commit. */
function createRepository(...steps: Step[]): string {
  const suites = steps.map(({ name }) => name)
  const declaration = {
    integration: 'Shell',
    suites,
    real: 'sh',
    versions: ['node'],
    leavesOut: 'zsh',
  }

  const catalog: Catalog = {
    steps,
    sections: [{ title: 'All', prefix: '', declarations: [declaration] }],
  }

  write('catalog.json', JSON.stringify(catalog))
  for (const path of ['.gitattributes', '.gitignore']) write(path, readFileSync(path, 'utf8'))
  for (const path of [RESULTS_FILE, STATUS_PAGE, 'started.log', 'source']) write(path, '')

  git('init', '--initial-branch=main')
  return commit()
}

function check(args: string[] = [], env: NodeJS.ProcessEnv = {}): SpawnSyncReturns<string> {
  const command = [process.execPath, `${import.meta.dirname}/sample-check.ts`, ...args]
  mkdirSync(join(root, '.cache'), { recursive: true })

  return spawnSync('sh', ['-c', 'RUNNER_PID=$$ exec "$@"', 'sh', ...command], {
    cwd: root,
    env: { ...ENV, ...env, TMPDIR: join(root, '.cache') },
    encoding: 'utf8',
  })
}

it('the release check resumes after being killed, without repeating a suite that has passed', () => {
  const killer = suite('b', '[ -z "$KILL" ] || kill -9 "$RUNNER_PID"')
  const first = createRepository(suite('a'), killer, suite('c'))

  expect(check([], { KILL: '1' }).signal).toBe('SIGKILL')
  expect(parseRecords(read(RESULTS_FILE))).toMatchObject([
    { suite: 'a', result: 'passed', commit: first, versions: { node: process.versions.node } },
  ])
  expect(read(STATUS_PAGE)).toContain(
    `**passed** (${first.slice(0, 8)}): \`a\`<br>no record: \`b\`, \`c\``,
  )

  commit()
  expect(check().status).toBe(0)
  expect(started()).toEqual(['a', 'b', 'b', 'c'])
})

it('stops the running suite on SIGTERM, and records nothing for it', async () => {
  const script = `trap 'echo stopped >>started.log' TERM; sleep 600 & kill "$RUNNER_PID"; wait`
  createRepository(suite('a', `exec >/dev/null 2>&1; ${script}`))

  expect(check().signal).toBe('SIGTERM')
  await expect.poll(started).toEqual(['a', 'stopped'])
  expect(read(RESULTS_FILE)).toBe('')
})

it('the release check fails and names the suites that failed, were skipped or have an outdated result', () => {
  write('partial.test.js', "it('runs', () => {})\nit.skip('is skipped', () => {})\n")
  const partial = { ...suite('partial'), command: ['vitest', 'run', '--globals'], isVitest: true }
  const first = createRepository(suite('old'), suite('broken', 'false'), partial, suite('good'))
  check(['--only=old'])
  write('source', 'changed')
  commit()

  expect(check(['--only=broken,partial,good']).status).toBe(1)

  const { status, stdout } = check(['--minutes=0'])

  expect(status).toBe(1)
  expect(stdout).toContain('1 of 4 suites have passed')
  expect(stdout).toMatch(/old .* outdated/)
  expect(stdout).toMatch(/broken .* failed: 1 of 1/)
  expect(stdout).toMatch(/partial .* skipped: 1 of 2/)
  expect(stdout).toMatch(/3 left: about \d+ min/)

  expect(check(['--only=old', `--since=${first}`]).status).toBe(0)
  expect(started()).toEqual(['old', 'broken', 'good'])
})

it('merges the test results of two git branches, and counts the later run of a suite', () => {
  const first = createRepository(suite('a'), suite('b', '[ -z "$FAIL" ]'), suite('c'))
  check(['--only=a,b'], { FAIL: '1' })
  git('restore', STATUS_PAGE)
  commit()

  git('switch', '--quiet', '--create', 'other', first)
  check(['--only=b,c'])
  commit()
  git('merge', '--no-edit', 'main')

  expect(check(['--minutes=0']).status).toBe(0)
  expect(read(STATUS_PAGE)).toContain('): `a`, `b`, `c` |')
})

it('does not count a pass on a commit that is not in the branch', () => {
  const first = createRepository(suite('a'))
  write('source', 'abandoned')
  commit()
  check()
  git('reset', '--keep', first)

  expect(check(['--minutes=0']).stdout).toMatch(/ a .* outdated/)
})

it('starts only the suites that fit in the time budget', () => {
  createRepository(suite('slow'), suite('quick'))
  check(['--only=slow'])
  write(RESULTS_FILE, read(RESULTS_FILE).replace(/(?<="durationSeconds":)\d+/, '7200'))
  write('source', 'changed')
  commit()

  expect(check(['--minutes=60']).stdout).toContain('1 left: about 2 h 0 min.')
  expect(started()).toEqual(['slow', 'quick'])
})

it('records no result if the working tree differs from its commit', () => {
  createRepository(suite('a', 'echo edited >source'), suite('b'))

  expect(check().stdout).toContain('a is not recorded, because the checkout has changed: source')
  write('new', '')
  expect(check().stderr).toContain('commit or remove these changes first: source, new')

  expect(read(RESULTS_FILE)).toBe('')
  expect(started()).toEqual(['a'])
})

it('does not start a suite whose build or required environment variables are missing', () => {
  createRepository(
    { ...suite('image', 'false'), isBuild: true },
    { ...suite('a'), after: ['image'] },
    { ...suite('b'), after: ['image'], tier: 'lab' },
    { ...suite('c'), needsVariables: ['MODULE'] },
  )

  expect(check().stdout).toMatch(/ c .* not run; needs MODULE\n3 left/)
  expect(started()).toEqual(['image'])
  expect(read(RESULTS_FILE)).toBe('')
})

it('does not pass on environment variables that would make a suite less thorough', () => {
  createRepository(suite('a', '[ -z "$UPDATE_GOLDEN$FAULTS" ]'))

  expect(check([], { UPDATE_GOLDEN: '1', FAULTS: '0' }).status).toBe(0)
})

it.each([
  ['--only=b', '"b" is not one of: ci, test, a'],
  ['--minutes=1h', '"1h" is not a number'],
  ['--since=v9', '"v9" is not a commit'],
])('refuses %s', (option, message) => {
  createRepository(suite('a'))

  expect(check([option]).stderr).toContain(message)
  expect(started()).toEqual([])
})
