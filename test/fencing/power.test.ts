/** `node power` end to end: the CLI, a coordinator, a simulated node, the fencer and ipmi_sim. */

import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { linkFor, newVisitor, startBrowser } from '../console/browser.ts'
import type { Ran } from '../e2e/cluster.ts'
import { type Cluster, startCluster } from '../programs/cluster.ts'
import { access, type Program } from '../programs/index.ts'
import { startFencer } from './fencer.ts'
import { IPMI_PASSWORD, startIpmiSim } from './ipmi-sim.ts'

const NODE = 'sim-a-01'

const started = new AsyncDisposableStack()
let cluster: Cluster
let metricsAddress: string
let tokenId: string

const path = (name: string): string => cluster.path(name)
const keep = (program: Program): Program => started.adopt(program, () => program.stop())
const keelson = (line: string): Promise<Ran> => cluster.keelson(...line.split(' '))
const metrics = async (): Promise<string> =>
  (await fetch(`http://${metricsAddress}/metrics`)).text()

const untilMetric = async (sample: string): Promise<void> =>
  await expect.poll(metrics, { interval: 500 }).toContain(`\nkeelson_${sample}\n`)

beforeAll(async () => {
  execFileSync(process.execPath, [join(import.meta.dirname, '../../console/build.ts')])
  metricsAddress = `127.0.0.1:${await freePort()}`
  cluster = started.use(await startCluster({ flags: [`--metrics-listen=${metricsAddress}`] }))
})
afterAll(() => started.disposeAsync())

it("shows a node's BMC once the fencer daemon that controls it has connected", async () => {
  const admin = await access(path('config.yaml'))
  await untilMetric('fencer_sessions 0')
  cluster.startSimulatedNodes(1, '--ephemeral')
  await untilMetric(`node_online{node="${NODE}"} 1`)

  const readUuid = async (): Promise<string | undefined> => {
    const { stdout } = await keelson(`node hardware show ${NODE} --section system -o json`)
    return /"uuid": *"(.*?)"/.exec(stdout)?.[1]
  }

  await expect.poll(readUuid, { interval: 1_000 }).toBeDefined()

  const { address } = started.use(await startIpmiSim(path('bmc'), (await readUuid())!))
  const created = await keelson('cluster token create --user fencer --role fencer -o json')
  const { token, userToken } = created.json()
  tokenId = userToken.id

  const nodes = { [NODE]: { address, password: IPMI_PASSWORD } }
  keep(await startFencer(cluster.directory, { ...admin, token }, nodes))

  await untilMetric(`node_bmc_usable{node="${NODE}"} 1`)
  expect((await keelson('node power status')).stdout).toMatch(/Online +On +automatic +ipmi:/)
})

it('cuts the power of an online node only with --force', async () => {
  expect((await keelson(`node power off ${NODE}`)).stderr).toContain('use --force')
  expect(existsSync(path('bmc/off'))).toBe(false)

  const forced = await keelson(`node power off ${NODE} --force`)
  expect(forced).toMatchObject({ code: 0, stdout: `node/${NODE} powered off\n` })
  expect(existsSync(path('bmc/off'))).toBe(true)
  await untilMetric(`node_powered_on{node="${NODE}"} 0`)

  const { node } = (await keelson(`node power on ${NODE} -o json`)).json()
  expect(node.status.power.state).toBe('NODE_POWER_STATE_ON')
  expect(existsSync(path('bmc/off'))).toBe(false)
})

it('switches the power from the web console', async () => {
  await using browser = await startBrowser()
  const page = await (await newVisitor(browser)).newPage()
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click()
  await page.goto(await linkFor(path('config.yaml')))
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
  await page.goto(new URL(`/#/hosts/${NODE}`, page.url()).href)

  await click('Power off…')
  await page.getByLabel('Force', { exact: true }).check()
  await page.locator('.confirm input').fill(NODE)
  expect(existsSync(path('bmc/off'))).toBe(false)
  await click('Power off')
  await click('Close')
  expect(existsSync(path('bmc/off'))).toBe(true)

  for (const name of ['Power on…', 'Power on', 'Close']) await click(name)
  expect(existsSync(path('bmc/off'))).toBe(false)
})

it('disconnects the fencer daemon when its token is revoked', async () => {
  await keelson(`cluster token delete ${tokenId}`)
  await untilMetric('fencer_sessions 0')
  expect(await keelson(`node power status ${NODE}`)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/BMC problem: +no fencer is connected/),
  })
  await untilMetric('findings{reason="BmcUnusable",urgency="soon"} 1')
})

it("shows a fencing problem on the node's page in the web console", async () => {
  await using browser = await startBrowser()
  const page = await (await newVisitor(browser)).newPage()
  await page.goto(await linkFor(path('config.yaml')))
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
  await page.goto(new URL(`/#/hosts/${NODE}`, page.url()).href)

  const section = page.locator('section', { hasText: 'Power and fencing' })
  expect(await section.textContent()).toMatch(/Power unknown.*ipmi:.*no fencer is connected/)
})
