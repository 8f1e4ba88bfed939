/**
 * Benchmarks console pages in Chromium, for 200 nodes with 5,000 volumes and for 10,000 nodes with
 * 100,000. No node is connected.
 */
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { openLmdbStore } from '@keelson/coordinator/store'
import {
  ClusterServiceService,
  ResourceServiceService,
  UpdateLabelsRequest,
} from '@keelson/shared/api'
import { createAuthority, createUserToken } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import type { Browser, Page } from 'playwright-core'
import { answered, newVisitor, startBrowser } from '../console/browser.ts'
import { createCluster } from '../programs/cluster.ts'
import { connect, type PlainClient, type Program, until } from '../programs/index.ts'
import type { Note } from './figures.ts'
import { largeCluster } from './scale/state.ts'

/** Hosts, and volumes on each. */
const SIZES = (process.env.BENCH_CONSOLE ?? '200x25,10000x10')
  .split(',')
  .map((size) => size.split('x').map(Number) as [hosts: number, volumesPerHost: number])

const ROUNDS = 20
const REST_MS = Number(process.env.BENCH_REST_MS ?? 20_000)
/** Records written together. */
const BATCH = 100
const CHANGES = 100_000
const CALLERS = 16
/** Pages that show what is there; others say that they compute. */
const PAGES = ['overview', 'racks', 'volumes', 'machines']

/** The compressed size of main.js and the modules that it imports statically. */
function startupBytes(): number {
  const files = new Set(globSync('dist/console/*/main.js'))
  let total = 0
  for (const file of files) {
    const code = readFileSync(file, 'utf8')
    total += gzipSync(code, { level: 9 }).length

    for (const [, name] of code.matchAll(/(?:from|import)"\.\/([^"]+)"/g)) {
      files.add(file.replace(/[^/]+$/, name!))
    }
  }

  return total
}

/** Pages, frames, memory, and what an open console costs the coordinator. */
export async function benchConsole(note: Note): Promise<void> {
  execFileSync(process.execPath, ['console/build.ts'])
  const sizeKb = startupBytes() / 1_000
  note({
    name: 'console, JavaScript of the overview',
    value: sizeKb,
    unit: 'kB',
    better: 'lower',
    goal: 80,
  })

  await using browser = await startBrowser()
  const small = new Map<string, number>()
  for (const size of SIZES) {
    await using cluster = await startLargeCluster(...size)
    const page = await enter(browser, cluster)
    const name = `console, ${size[0]} hosts`
    if (size === SIZES[0]) {
      const paints = "performance.getEntriesByName('first-contentful-paint')[0].startTime"
      const paintMs = (await page.evaluate(paints)) as number
      note({
        name: `${name}, first paint`,
        value: paintMs,
        unit: 'ms',
        better: 'lower',
        goal: 1_000,
      })
    }

    for (const address of PAGES) {
      const times = await pageTimes(page, address)
      const p95 = times.toSorted((a, b) => a - b)[Math.ceil(times.length * 0.95) - 1]!
      const peer = small.get(address)
      const held = peer === undefined ? { goal: 300 } : { peer, goal: 1.5 }
      note({ name: `${name}, ${address}, p95`, value: p95, unit: 'ms', better: 'lower', ...held })
      if (peer === undefined) small.set(address, p95)
    }

    const frameMs = await scroll(page)
    note({
      name: `${name}, frame while scrolling, p95`,
      value: frameMs,
      unit: 'ms',
      better: 'lower',
      goal: 50,
    })

    if (size === SIZES[0]) {
      await measureRest(note, name, page, cluster)
      await measureMemory(note, name, page, cluster)
    }

    await page.context().close()
  }
}

interface Cluster extends AsyncDisposable {
  readonly server: string
  readonly token: string
  readonly client: PlainClient
  readonly coordinator: Program
}

/** A coordinator that finds a large cluster in its store. */
async function startLargeCluster(hosts: number, volumesPerHost: number): Promise<Cluster> {
  const cluster = await createCluster({ checksInvariants: false })
  const authority = await createAuthority({ clock: systemClock, rng: systemRng, name: 'bench' })
  const { id, secretHash, text } = createUserToken(systemRng)
  const founders = {
    authority,
    clusterId: systemRng.uuid(),
    token: { id, secretSha256: secretHash },
  }

  const path = join(cluster.dataOf(0), 'store')
  await mkdir(path, { mode: 0o700, recursive: true })

  const store = await openLmdbStore({ directory: path, create: true })
  const operations: { type: 'put'; key: string; value: string }[] = []
  const flush = () => store.commit({ guards: [], operations: operations.splice(0) })
  for (const [key, value] of largeCluster(hosts, founders, volumesPerHost)) {
    if (operations.push({ type: 'put', key, value }) === BATCH) await flush()
  }

  await flush()
  await store.close()

  const server = cluster.servers[0]!
  const coordinator = cluster.startCoordinator()
  const client = connect(server, authority.certificatePem, text)
  const status = () =>
    client.call(ClusterServiceService.getClusterStatus, {}).catch(() => undefined)

  await until('the coordinator', status, 300_000)
  return {
    client,
    coordinator,
    server,
    token: text,
    async [Symbol.asyncDispose]() {
      client.close()
      await cluster[Symbol.asyncDispose]()
    },
  }
}

async function enter(browser: Browser, { server, token }: Cluster): Promise<Page> {
  const visitor = await newVisitor(browser, { viewport: { width: 1440, height: 900 } })
  const page = await visitor.newPage()
  await page.goto(`https://${server}/`)
  await page.getByLabel('Or a token').fill(token)
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
  return page
}

/** Times from navigating to a page until its data is rendered. Each round fetches it again. */
async function pageTimes(page: Page, address: string): Promise<readonly number[]> {
  const times: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(new URL('/#/plans/drain?node=nobody', page.url()).href)
    await page.reload()
    await page.getByRole('navigation', { name: 'Pages' }).waitFor()
    times.push(await page.evaluate(timeOf(address)))
  }

  return times
}

/**
 * Measures in the page, frame by frame: who waits for an element from outside looks after 270 ms,
 * and then after 770.
 */
const timeOf = (address: string) => `new Promise((resolve) => {
  const before = document.querySelector('main')
  const began = performance.now()
  location.hash = '#/${address}'
  const look = () => {
    const main = document.querySelector('main')
    const isThere = main !== before && main.querySelector('h1')
    const isDrawn = isThere && !main.querySelector('.wait:not(.computes)')
    requestAnimationFrame(isDrawn ? () => resolve(performance.now() - began) : look)
  }
  requestAnimationFrame(look)
})`

/** Scrolls through all volumes, as fast as frames come. */
async function scroll(page: Page): Promise<number> {
  await page.goto(new URL('/#/volumes', page.url()).href)
  await answered(page)
  return (await page.evaluate(`new Promise((resolve) => {
    const view = document.querySelector('main [role=rowgroup]')
    const times = []
    let last = performance.now()
    const step = (now) => {
      times.push(now - last)
      last = now
      view.scrollTop += 900
      if (times.length < 200) requestAnimationFrame(step)
      else resolve(times.sort((a, b) => a - b)[190])
    }
    requestAnimationFrame(step)
  })`)) as number
}

/** What an open page costs while nothing happens, beyond the coordinator alone. */
async function measureRest(note: Note, name: string, page: Page, cluster: Cluster): Promise<void> {
  const spent = async () => {
    const before = await cluster.coordinator.cpuSeconds()
    await delay(REST_MS)
    return ((await cluster.coordinator.cpuSeconds()) - before) / (REST_MS / 1_000)
  }

  await page.goto(new URL('/#/overview', page.url()).href)
  await answered(page)

  const open = await spent()
  await page.goto('about:blank')

  const percent = Math.max(0, open - (await spent())) * 100
  note({
    name: `${name}, an open one costs`,
    value: percent,
    unit: '% of a core',
    better: 'lower',
    goal: 1,
  })
  await page.goBack()
}

/** Memory of a page before and after changes that it hears of. */
async function measureMemory(
  note: Note,
  name: string,
  page: Page,
  cluster: Cluster,
): Promise<void> {
  const session = await page.context().newCDPSession(page)

  const heapMib = async () => {
    await session.send('HeapProfiler.collectGarbage')
    const { usedSize } = await session.send('Runtime.getHeapUsage')
    return usedSize / 2 ** 20
  }

  let change = 0

  const changeUntil = async (end: number) => {
    const worker = async () => {
      while (change < end) {
        await cluster.client.call(
          ResourceServiceService.updateLabels,
          UpdateLabelsRequest.fromPartial({
            kind: 'node',
            name: 'h00000',
            setLabels: { change: String(change++) },
          }),
        )
      }
    }

    await Promise.all(Array.from({ length: CALLERS }, worker))
  }

  await answered(page)

  // Lists of bounded length, such as that of events, are full by then.
  await changeUntil(CHANGES / 20)

  const before = await heapMib()
  await changeUntil(CHANGES)

  const after = await heapMib()
  note({
    name: `${name}, memory after ${CHANGES} changes`,
    value: after,
    peer: before,
    goal: 1.1,
    unit: 'MiB',
    better: 'lower',
  })
}
