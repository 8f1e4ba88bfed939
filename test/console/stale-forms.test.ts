/** Forms and panels whose resource changes behind them. */

import { execFileSync } from 'node:child_process'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { enter, press } from './keyboard.ts'
import { type Input, signIn, type User, visibleText } from './user.ts'

let cluster: Cluster
let browser: Browser
let user: User

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startCluster()
  browser = await startBrowser()
  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')
  await cluster.ok(`volume create system ${KINDS.volume[1]}`)

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const issued = await cluster.ok('cluster token create --user root --role admin -o json')
  user = await signIn(browser, url, JSON.parse(issued).token)
})

afterAll(async () => {
  await browser?.close()
  await cluster?.[Symbol.asyncDispose]()
})

const KINDS = {
  vm: ['machines', '--cpu 1 --memory 1GiB --halted --volume system'],
  volume: ['volumes', '--size 1GiB --replicas 1'],
  network: ['networks', '--subnet 10.7.0.0/24'],
  tenant: ['tenants', '--cpu 8'],
} as const

const buttonOf = (action: string) => user.page.locator(`main button:text-is("${action}…")`).first()

/** Opens a form until its dry run has passed, runs the commands, and returns the form's result. */
async function submitAfter(page: string, action: string, input: Input, commands: string[]) {
  const { dialog } = user
  await user.visit(page)
  await user.page.locator('main :is(.detail, .vm-toolbar) .actions').first().waitFor()
  if (!(await buttonOf(action).isVisible())) await user.showMore()

  await user.open(action, input)
  await user.command()
  for (const command of commands) await cluster.ok(command)

  const confirmation = dialog.locator('.confirm input')
  if (await confirmation.isVisible()) await enter(confirmation, page.split('/')[1]!)

  await press(dialog.locator('[type=submit]'))
  await dialog.locator('button:text-is("Close")').waitFor()

  const result = await visibleText(dialog)
  await press(dialog.locator('button:text-is("Close")'))
  return result
}

it.each<[keyof typeof KINDS, string, Input]>([
  ['vm', 'Delete', {}],
  ['vm', 'Start', {}],
  ['vm', 'Protect', {}],
  ['volume', 'Delete', {}],
  ['volume', 'Grow', {}],
  ['network', 'Delete', {}],
  ['network', 'Edit', { 'DNS servers': '10.7.0.8' }],
  ['tenant', 'Delete', {}],
])('a new %s of the same name is safe from the open form "%s"', async (kind, action, input) => {
  const [page, flags] = KINDS[kind]
  const create = `${kind} create twin ${flags}`
  const remove = `${kind} delete twin`
  await cluster.ok(create)

  const result = await submitAfter(`${page}/twin`, action, input, [remove, create])
  expect(result).toContain('twin was replaced after this form was opened')

  const { meta } = await cluster.show(kind, 'twin')
  expect([Number(meta.generation), meta.deletionRequestedAt]).toEqual([1, undefined])

  await cluster.ok(remove)
  await user.page.getByText(/^This .* has been deleted/).waitFor()
  expect(await buttonOf(action).count()).toBe(0)
  await user.visit('overview')
})

it('does not undo the memory that a colleague has raised', async () => {
  await cluster.ok(`vm create web ${KINDS.vm[1]}`)
  const result = await submitAfter('machines/web', 'Resize', {}, ['vm update web --memory 2GiB'])

  expect(result).toContain('web was changed after this form was opened')
  expect(Number((await cluster.show('vm', 'web')).spec.compute.memoryBytes)).toBe(2 ** 31)
})
