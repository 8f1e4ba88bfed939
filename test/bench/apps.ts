/** Benchmarks the rendering of managed apps. */
import { readdir, readFile } from 'node:fs/promises'
import { type App, loadApp } from '@keelson/shared/apps'
import type { Note } from './figures.ts'

const APPS = new URL('../../bundles/apps/', import.meta.url)
const ROUNDS = 300
const LESS = { better: 'lower' } as const

/** Renders the example of every app, the slowest counts. */
export async function benchApps(note: Note): Promise<void> {
  const files = (await readdir(APPS)).sort()
  const texts = await Promise.all(files.map((file) => readFile(new URL(file, APPS), 'utf8')))
  const began = performance.now()
  const apps = texts.map((text, index) => loadApp(text, files[index]!))
  note({
    name: `${apps.length} apps loaded`,
    value: performance.now() - began,
    unit: 'ms',
    ...LESS,
  })

  const times = apps.map((app) => [app.kind, cpuMsOf(app)] as const)
  const [kind, slowest] = times.reduce((a, b) => (a[1] > b[1] ? a : b))
  note({
    name: `${kind} rendered, the slowest of them, processor time`,
    value: slowest,
    unit: 'ms',
    goal: 1,
    ...LESS,
  })
}

/** Processor time of a render, once the code is warm: others on the machine hardly change it. */
function cpuMsOf(app: App): number {
  const instance = { name: 'a', namespace: 'tenant-a', spec: app.example, live: {}, passwords: {} }

  const render = () => {
    for (let round = 0; round < ROUNDS; round++) app.render(instance)
  }

  render()

  const before = process.threadCpuUsage()
  render()

  const { system, user } = process.threadCpuUsage(before)
  return (user + system) / 1_000 / ROUNDS
}
