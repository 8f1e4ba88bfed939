/**
 * Tests the web console in Chromium against `make demo`. The tests build on each other: faults
 * are injected, observed and repaired.
 */

import { fileURLToPath } from 'node:url'
import { type Finding, groupByCause } from '@keelson/shared/model'
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { answered, linkFor, navigate, newVisitor, startBrowser } from './browser.ts'
import { type Demo, startDemo } from './demo.ts'
import { startPrometheus } from './prometheus.ts'

/** Pages that everybody starts from. */
const PAGES = [
  'overview',
  'racks',
  'nodes',
  'coordinators',
  'fabric',
  'hosts/sim-c-03',
  'volumes',
  'machines',
  'networks/atlas-lan',
  'apps',
  'tenants',
  'tasks',
  'placement',
  'capacity',
  'show',
  'plans',
  'kubernetes',
]

/** Alerts that are about one finding; all others have one together. */
const ALERTS: Readonly<Record<string, string>> = {
  HostOffline: 'KeelsonNodeOffline',
  HostUnsound: 'KeelsonHardwareFails',
  PoolUnsound: 'KeelsonDiskFails',
  VolumeDegraded: 'KeelsonVolumesDegraded',
}

let demo: Demo
let browser: Browser
let page: Page
/** Faults of the page's own code. */
const faults: string[] = []

beforeAll(async () => {
  ;[demo, browser] = await Promise.all([startDemo(), startBrowser()])
  const visitor = await newVisitor(browser, { viewport: { width: 1440, height: 1200 } })
  await visitor.addInitScript({ path: fileURLToPath(import.meta.resolve('axe-core')) })
  page = await enter(visitor)
})

afterAll(async () => {
  await browser?.close()
  await demo?.[Symbol.asyncDispose]()
})

/** Opens the console as the first user, or another one. */
async function enter(visitor: BrowserContext, token?: string): Promise<Page> {
  const opened = await visitor.newPage()
  opened.on('pageerror', (error) => faults.push(String(error)))

  const link = await linkFor(demo.config)
  await opened.goto(token === undefined ? link : new URL('/', link).href)

  if (token !== undefined) {
    await opened.getByLabel('Or a token').fill(token)
    await opened.getByRole('button', { name: 'Sign in' }).click()
  }

  await opened.getByRole('navigation', { name: 'Pages' }).waitFor()
  return opened
}

/** What axe finds wrong on the page, with where. */
async function offences(address: string): Promise<string[]> {
  const found = await page.evaluate('axe.run(document)')
  const { violations } = found as { violations: { id: string; nodes: { html: string }[] }[] }
  return violations.map(({ id, nodes }) => `${address}: ${id} at ${nodes[0]?.html}`)
}

const open = (address: string): Promise<void> => navigate(page, address)

/** Waits until the text is visible on the page. */
async function reads(text: string | RegExp, within: Locator | Page = page): Promise<void> {
  await within.getByText(text).first().waitFor()
}

/** A machine whose host has not been stopped by an earlier question. */
async function running(): Promise<{ readonly name: string; readonly node: string }> {
  const { virtualMachines } = JSON.parse(await demo.keelson('vm list --match atlas-db -o json'))
  const machines = virtualMachines as { meta: { name: string }; status: { node: string } }[]
  const { meta, status } = machines.find((one) => one.status.node !== 'sim-b-02')!
  return { name: meta.name, node: status.node }
}

const part = (name: string) => page.locator('section', { has: page.getByRole('heading', { name }) })

/** Reasons of all root causes; raises unless command line, page and metrics agree on them. */
async function reasonsEverywhere(): Promise<string[]> {
  const { status } = JSON.parse(await demo.keelson('cluster status -o json'))
  const findings = status.findings as Finding[]
  const shown = (selector: string) => part('Needs attention').locator(selector).allInnerTexts()
  const causes = groupByCause(findings)
  expect(await shown('article .strong')).toEqual(causes.map(({ cause }) => cause.summary))
  expect(await shown('.consequence')).toEqual(
    causes.flatMap(({ consequences }) => consequences.map(({ summary }) => summary)),
  )

  const metrics = await (await fetch(`http://${demo.metrics}/metrics`)).text()
  for (const { count, reason } of findings) {
    expect(metrics).toMatch(new RegExp(`^keelson_findings\\{.*"${reason}".*\\} ${count}$`, 'm'))
  }

  return causes.map(({ cause }) => cause.reason)
}

describe('an administrator can see', () => {
  it('whether anything is lost or at risk', async () => {
    await open('overview')
    await reads('All volumes are available.')
    await reads('Nothing needs attention.')
    await demo.simulate('stop sim-b-02')
    await reads('sim-b-02 is offline', page.locator('h1'))
  })

  it('which findings are urgent and which can wait', async () => {
    await demo.simulate('wear sim-c-03')
    const needs = part('Needs attention')
    await reads('sim-b-02 is offline', needs)
    await reads(/sim-c-03/, needs)

    const copies = await needs.getByRole('button').evaluateAll((all) => all.map((one) => one.title))
    expect(copies).toContain('keelson node show sim-b-02')
  })

  it('the same findings in every view, and as Prometheus alerts', async () => {
    await demo.simulate('one-switch sim-a-03')
    await reads('sim-a-03 has no switch redundancy')

    // Findings caused by the lost node are still arriving.
    const reasons = await vi.waitFor(reasonsEverywhere, { timeout: 300_000, interval: 500 })
    expect(reasons).toEqual(expect.arrayContaining(['HostOffline', 'OneSwitch']))

    await using prometheus = await startPrometheus(demo.metrics)

    // A finding may be resolved before Prometheus first scrapes it.
    const missingAlerts = async () => {
      const wanted = (await reasonsEverywhere()).map((one) => ALERTS[one] ?? 'KeelsonNeedsPerson')
      const firing = await prometheus.alerts()
      return wanted.filter((alert) => !firing.has(alert))
    }

    await expect.poll(missingAlerts, { interval: 1_000 }).toEqual([])
  })

  it('which nodes lack switch or link redundancy', async () => {
    await demo.simulate('one-switch sim-a-03')
    await open('fabric')

    const wrong = page.getByRole('complementary', { name: 'Link problems' })
    await reads('both links connect to tor-a-1', wrong)
    await demo.simulate('unplug sim-c-05')
    await reads('eno2: no carrier', wrong)
    await demo.simulate('mend sim-c-05')
    await wrong.getByText('eno2: no carrier').waitFor({ state: 'detached' })
  })

  it('recent events', async () => {
    await page.keyboard.press('t')
    await page.getByRole('button', { name: 'Events' }).click()
    await reads('Node offline', page.locator('#dock'))
    await page.keyboard.press('t')
  })

  it('which disk is failing, and whether it is safe to pull', async () => {
    await open('hosts/sim-c-03')
    await reads('it predicts its own failure')
    await reads(/^Not yet: /)
  })

  it('whether a node can reboot or a rack can go down', async () => {
    const { name, node } = await running()
    await open(`hosts/${node}`)
    await reads(new RegExp(`runs virtual machines? .*atlas/${name}`))
    await open('racks')
    await reads(/^failure stops \d+$/)
  })

  it('why a placement was refused or a node was chosen', async () => {
    await open('placement?cpus=900&memory=16&disk=40')
    await reads('No node is eligible.')
    await open('placement/vm/atlas-db-1')
    await reads('Candidates rejected by each rule')
    await reads(/^Why sim-/)
  })

  it("a network's VMs, and which of its nodes are offline", async () => {
    await open('networks/atlas-lan')
    const plugged = part('Attached VMs')
    await reads('10.1.0.2', plugged)

    // Nodes report packet counters once a minute, and the page polls as often.
    const counted = plugged.getByTitle(/packets since the port was attached/)
    await counted.first().waitFor()

    const { name, node } = await running()
    await plugged.getByRole('link', { name }).click()

    const interfaces = part('Interfaces')
    await interfaces.getByRole('link', { name: 'atlas-lan' }).click()
    await demo.simulate(`stop ${node}`)
    await reads(`${node}: the node is offline`)
    await demo.simulate(`start ${node}`)
    await page.getByText(`${node}: the node is offline`).waitFor({ state: 'detached' })
  })

  it('the free capacity, and which resource runs out first', async () => {
    await open('capacity')
    await reads(/limited by (memory|storage|vcpus)/)
  })

  it('the impact of a rack failure', async () => {
    await page.getByRole('button', { name: 'rack-a fails' }).click()
    await reads(/are re-replicated|fail over/)
  })

  it('a drain plan, and its task once it is approved', async () => {
    await open('plans/drain?node=sim-a-01')
    const approve = page.getByRole('button', { name: /^(Approve|Cordon)/ })

    const isOpen = async () => {
      const { node } = JSON.parse(await demo.keelson('node show sim-a-01 -o json'))
      return node.spec.schedulable ?? false
    }

    const refusals = () => page.locator('.problem').allInnerTexts()

    // Hosts of earlier questions are still coming back. A plan that they overtake is refused, and
    // the page shows a new one.
    const outcome = async () => {
      if (!(await isOpen())) return true

      const refused = await refusals()
      if (refused.length > 0) await approve.click()
      return refused
    }

    await approve.click()
    await expect.poll(outcome).toBe(true)
    await page.waitForURL(/hosts\/sim-a-01$/)
    expect(await refusals()).toEqual([])
    await page.keyboard.press('t')
    await reads(/Node drain sim-a-01|Node drain/, page.locator('#dock'))
    await page.keyboard.press('t')
  })
})

describe("a VM's serial console", () => {
  const dialog = () => page.getByRole('dialog')
  /** The same text is there once more, for those who hear it. */
  const prints = (text: string | RegExp) => reads(text, dialog().locator('.xterm-rows'))

  // No other question stops its host, or moves it.
  const name = 'seat'

  it('shows output, accepts input, and closes with Ctrl-]', async () => {
    // Without a disk, it can migrate to any of the demo's nodes that has the same CPU.
    await demo.keelson(`vm create ${name} --cpu 1 --memory 1GiB`)
    await expect
      .poll(() => demo.keelson(`vm show ${name} -o json`), { interval: 1_000 })
      .toContain('PHASE_RUNNING')
    await open(`machines/${name}`)
    await page.getByRole('img', { name: `Screenshot of ${name}` }).waitFor()
    await page.getByRole('button', { name: 'Open console' }).click()
    await prints(`VM ${name} is simulated`)
    await page.keyboard.type('who is there?\n')
    await prints(/^who is there\?$/)
    expect(await offences('a console')).toEqual([])
    await page.keyboard.press('Control+]')
    await dialog().waitFor({ state: 'detached' })
  })

  it("can reconnect after another client takes it over, follows the VM's migration, and reports when the VM stops", async () => {
    await page.getByRole('button', { name: 'Open console' }).click()
    await reads('Press Enter for a login prompt', dialog())
    await demo.keelson(`vm console ${name} --timeout 1s`)
    await reads('Another client has taken over this console.', dialog())

    // It has the focus.
    await page.keyboard.press('Enter')
    await reads('Press Enter for a login prompt', dialog())
    await demo.keelson(`vm migrate ${name}`)

    const { virtualMachine } = JSON.parse(await demo.keelson(`vm show ${name} -o json`))
    await prints(`as its node ${virtualMachine.status.node}`)
    await demo.keelson(`vm stop ${name}`)
    await reads('The VM has stopped.', dialog())
    await page.keyboard.press('Escape')
    await dialog().waitFor({ state: 'detached' })
    await demo.keelson(`vm delete ${name}`)
  })
})

describe('with only a keyboard, a user', () => {
  it('selects a node in its rack and opens it', async () => {
    await open('racks?host=sim-a-01')
    await reads('sim-a-01', page.getByRole('complementary', { name: 'Chosen node' }))
    await page.keyboard.press('j')
    await expect.poll(() => page.url()).toContain('host=sim-a-02')
    await page.keyboard.press('Enter')
    await expect.poll(() => page.url()).toContain('/hosts/sim-a-02')
  })

  it('searches, navigates and copies a CLI command', async () => {
    await page.keyboard.press('Control+k')
    await page.getByRole('combobox', { name: 'Find' }).fill('events')
    await page.getByRole('option', { name: /^events/ }).waitFor()

    // The Events page comes before the volume of that name.
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('Enter')
    await expect.poll(() => page.url()).toContain('/volumes/events')
    await page.keyboard.press('Escape')
    await page.keyboard.press('g')
    await page.keyboard.press('c')
    await expect.poll(() => page.url()).toContain('/capacity')
    await page.locator('[data-command^="keelson placement capacity show"]').waitFor()
    await page.keyboard.press('y')
    await reads('keelson placement capacity show')
  })
})

it('the web console shows markup as plain text instead of rendering it', async () => {
  const reason = '<img src=x onerror=document.title=1> & "off"'
  await demo.keelson('node confirm-off sim-b-02 --reason', reason)
  await page.keyboard.press('t')
  await page.getByRole('button', { name: 'Events' }).click()
  await reads(reason, page.locator('#dock'))
  await page.keyboard.press('t')
  expect(await page.locator('img').count()).toBe(0)
})

it('keeps working after the coordinator is killed', async () => {
  await open('overview')
  await reads('Needs attention')
  demo.killCoordinator()
  await reads(/^No connection for/)
  await page.getByText(/^No connection for/).waitFor({ state: 'detached' })
  await demo.simulate('start sim-b-02')
  await page.locator('h1', { hasText: 'offline' }).waitFor({ state: 'detached' })
})

it('shows the sign-in page when the session is revoked', async () => {
  const visitor = await newVisitor(browser)
  const theirs = await enter(visitor)
  const { userTokens } = JSON.parse(await demo.keelson('cluster token list -o json'))
  const cookie = (await visitor.cookies()).find(({ httpOnly }) => httpOnly)
  const id = cookie?.value.split('.')[1]
  expect(userTokens.map((one: { id: string }) => one.id)).toContain(id)
  await demo.keelson(`cluster token delete ${id}`)
  await theirs.goto(new URL('/#/capacity', theirs.url()).href)
  await theirs.getByRole('heading', { name: 'Sign in' }).waitFor()
})

describe('a restricted user', () => {
  const tokenFor = async (line: string) =>
    JSON.parse(await demo.keelson(`cluster token create ${line} -o json`)).token as string

  it('with the viewer role can neither drain a node nor open a VM console', async () => {
    const token = await tokenFor('--user eve --role viewer')
    const theirs = await enter(await newVisitor(browser), token)
    await theirs.goto(new URL('/#/plans/drain?node=sim-a-02', theirs.url()).href)
    await reads('eve has the role viewer, which does not permit this action', theirs)

    const { name } = await running()
    await theirs.goto(new URL(`/#/machines/${name}`, theirs.url()).href)
    await reads('Metrics', theirs)
    expect(await theirs.getByRole('button', { name: 'Open console' }).count()).toBe(0)
  })

  it("who belongs to a tenant sees that tenant's resources", async () => {
    const token = await tokenFor('--user lee --role admin --tenant atlas')
    const theirs = await enter(await newVisitor(browser), token)
    const pages = theirs.getByRole('navigation', { name: 'Pages' })
    await answered(theirs)
    expect(await pages.getByRole('link').allInnerTexts()).not.toContain('Racks')
    await theirs.goto(new URL('/#/volumes', theirs.url()).href)
    await reads('atlas-db-1-data', theirs)

    const { name } = await running()
    await theirs.goto(new URL(`/#/machines/${name}`, theirs.url()).href)
    await theirs.getByRole('img', { name: `Screenshot of ${name}` }).waitFor()
    expect(await theirs.getByText('borealis-web-1-root').count()).toBe(0)
    await theirs.goto(new URL('/#/networks', theirs.url()).href)
    await reads('atlas-lan', theirs)
    expect(await theirs.getByText('borealis-lan').count()).toBe(0)
  })
})

describe('the web console', () => {
  it('explains that no Kubernetes layer is connected', async () => {
    for (const address of ['apps', 'kubernetes']) {
      await open(address)
      await reads('no Kubernetes layer is connected')
      await reads(/says how to connect one/)
    }
  })

  it.each(['light', 'dark'] as const)('passes axe checks in %s mode', async (colorScheme) => {
    await page.emulateMedia({ colorScheme })
    const found: string[] = []
    for (const address of PAGES) {
      await open(address)
      await answered(page)
      found.push(...(await offences(address)))
    }

    expect(found).toEqual([])
  })

  it('raised no browser error in the preceding tests', () => {
    expect(faults).toEqual([])
  })
})
