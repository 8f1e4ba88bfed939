/** A tenant runs a real guest from Chromium, on a node with real libvirt and OVN. */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { Browser, Locator } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { makeGuestImage } from '../../../agent/src/vms/testing/index.ts'
import { startBrowser } from '../../console/browser.ts'
import { press } from '../../console/keyboard.ts'
import { type Input, signIn, type User, visibleText } from '../../console/user.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { installTools } from '../../suites/packages.ts'

/**
 * Serves /www on two ports, and starts a shell on the display. The cloud kernel has no mouse
 * driver, so the script enables the PS/2 mouse itself and logs its packets.
 */
const USER_DATA = `#!/bin/sh
ip address flush dev eth0; ip address add 10.1.0.2/24 dev eth0; ip route add default via 10.1.0.1
mkdir /www; nproc >/www/cpus
dd if=/dev/vda bs=512 skip=100000 count=1 | tr -dc a-z >/www/disk
printf serio_raw >/sys/bus/serio/devices/serio1/drvctl
exec 3<>/dev/serio_raw0; printf '\\364' >&3; dd bs=1 count=1 <&3 >/dev/null
while :; do dd bs=1 count=3 <&3 2>/dev/null | xxd -p >>/www/mouse; done &
setsid sh -c 'httpd -p 81 -h /www; httpd -h /www; exec sh -i' </dev/tty1 >/dev/tty1 2>&1 &
`

/** Slow enough for an emulated guest's keyboard buffer. */
const TYPING = { delay: 100 }

let node: NamespaceNode
let browser: Browser
let user: User
let image: string
let floatingIp: string

/** Connects the browser to the coordinator in the node's network namespace. */
const relay = createServer({ noDelay: true }, (socket) => {
  const nc = spawn('nsenter', [
    '--net',
    `--target=${node.pid}`,
    'busybox',
    'nc',
    '127.0.0.1',
    '7443',
  ])

  socket.on('close', () => nc.kill())
  void Promise.allSettled([pipeline(socket, nc.stdin), pipeline(nc.stdout, socket)])
})

async function signInAs(role: string, tenant: string): Promise<User> {
  const { token } = await node.ask(
    `cluster token create --user ada --role ${role} --tenant ${tenant}`,
  )

  return signIn(browser, `https://127.0.0.1:${(relay.address() as AddressInfo).port}`, token)
}

beforeAll(async () => {
  installTools(['agent/src/vms', 'test/machines', 'test/console'])
  execFileSync(process.execPath, ['console/build.ts'])
  node = await startNamespaceNode()
  await mkdir(join(node.directory, 'image'))
  image = makeGuestImage(join(node.directory, 'image'))

  for (const command of [
    'tenant create shop --cpu 4 --memory 4GiB --storage 4GiB',
    'tenant create bank',
    'bridge create br-public --node n1 --port eth1 --datapath userspace',
    'network create public --physical public --bridge br-public --subnet 192.0.2.0/24 --share',
  ]) {
    await node.ask(command)
  }

  await once(relay.listen(0, '127.0.0.1'), 'listening')
  browser = await startBrowser()
  user = await signInAs('admin', 'shop')
})

afterAll(async () => {
  await browser?.close()
  relay.close()
  await node?.[Symbol.asyncDispose]()
})

async function act(action: string, input?: Input, confirmation?: string): Promise<string> {
  await user.open(action, input)
  return user.submit(confirmation)
}

const shows = (text: string, within: Locator = user.page.locator('main')) =>
  expect.poll(() => visibleText(within)).toContain(text)

/** A file from the guest, fetched from the external network; empty if there is no answer. */
async function download(file: string, port = 80): Promise<string> {
  const url = `http://${floatingIp}:${port}/${file}`
  return (
    await node.outside('timeout', '5', 'busybox', 'wget', '-Y', 'off', '-qO-', url)
  ).stdout.trim()
}

async function openDisplay(): Promise<void> {
  await press(user.page.getByRole('button', { name: 'Open display' }))
  await shows('release the keyboard', user.dialog)
  await user.page.locator('canvas:focus').waitFor()
}

/** Takes the keyboard from the guest, and presses a button above the display. */
async function pressOnDisplay(name: string): Promise<void> {
  await user.page.keyboard.press('Control+]')
  await press(user.dialog.getByRole('button', { name }))
}

/** Types a command on the display that writes a word to the disk and to /www/typed. */
async function writeOnDisplay(word: string): Promise<void> {
  await openDisplay()
  const { keyboard } = user.page
  await keyboard.type(`echo ${word} `, TYPING)
  await keyboard.press('Shift+Period', TYPING)
  await keyboard.type('w; dd if=w of=/dev/vda seek=100000 conv=fsync; cp w /www/typed\n', TYPING)
  await expect.poll(() => download('typed')).toBe(word)
  await user.audit('display')
  await pressOnDisplay('Close')
}

it('uploads an image, and creates a network, a router, a security group and a VM', async () => {
  await act('New image', { Name: 'busybox', File: image })
  await act('New network', { Name: 'lan' })
  await user.visit('routers')
  await act('New router', { Name: 'edge', 'lan (10.1.0.0/24)': true, 'External network': 'public' })
  await user.visit('security-groups')
  await act('New security group', { Name: 'http', Ports: '80' })
  await user.visit('machines')

  const result = await act('New VM', {
    Name: 'web',
    'Virtual CPUs': '1',
    Memory: '128MiB',
    Image: 'busybox',
    'Boot disk size': '64MiB',
    Replicas: '1',
    'lan (10.1.0.0/24)': true,
    http: true,
    'Floating IP': 'edge',
    'User data': USER_DATA,
  })

  floatingIp = /(192\.0\.2\.\d+) reaches web/.exec(result)![1]!
  await expect.poll(() => download('cpus')).toBe('1')
  expect(await download('cpus', 81)).toBe('')
})

it('runs a command typed on the display', async () => {
  await user.visit('machines/web')
  await writeOnDisplay('first')
})

it.each([
  ['viewer', 'shop', 'Summary'],
  ['admin', 'bank', 'Try again'],
])('does not offer the display to the %s of %s', async (role, tenant, text) => {
  const other = await signInAs(role, tenant)
  await other.visit('machines/shop%2Fweb')
  await shows(text, other.page.locator('main'))
  expect(await other.section('Screen').count()).toBe(0)
  await other.page.close()
})

it('takes a snapshot and rolls back to it', async () => {
  await act('Take snapshot', { Name: 'monday' })
  await shows('Ready', user.section('Snapshots'))
  await writeOnDisplay('second')
  await act('Roll back', {}, 'monday')
  await expect.poll(() => download('disk')).toBe('first')
})

it('resizes the VM', async () => {
  await act('Resize', { 'Virtual CPUs': '2' })
  await act('Restart')
  await expect.poll(() => download('cpus')).toBe('2')
  await user.audit('real-vm')
})

it('sends mouse buttons and movement to the guest', async () => {
  await openDisplay()
  const canvas = user.dialog.locator('canvas')

  // A packet has the buttons in the low bits of its first byte, then the movement in x and y.
  await canvas.click({ position: { x: 100, y: 100 } })
  await expect.poll(() => download('mouse')).toMatch(/^090000$/m)
  await canvas.click({ position: { x: 140, y: 100 }, button: 'right' })
  await expect.poll(() => download('mouse')).toMatch(/^08[1-7].00\n0a0000$/m)
  await pressOnDisplay('Close')
})

it('reboots the guest with Ctrl-Alt-Del', async () => {
  await writeOnDisplay('third')

  // The guest reads the word from its disk only when it boots.
  await expect.poll(() => download('disk')).toBe('first')
  await openDisplay()
  await pressOnDisplay('Ctrl-Alt-Del')
  await expect.poll(() => download('disk')).toBe('third')
  await pressOnDisplay('Close')
})

it('creates an image from the boot volume', async () => {
  await user.visit('volumes/web-root')
  await user.showMore()
  await act('Create image', { Name: 'template' })
  await user.visit('images/template')
  await shows('Ready', user.page.locator('.detail > header'))
  await shows('volume web-root')
})

it('deletes the snapshot and the VM with its volume', async () => {
  await user.visit('machines/web')
  await user.open('Delete', {}, user.section('Snapshots'))
  await user.submit('monday')
  await shows('None.', user.section('Snapshots'))
  await user.showMore()
  await act('Delete', {}, 'web')
  await shows('This VM has been deleted.')
  await user.visit('volumes')
  await shows('There are no volumes yet.')
  expect(user.errors).toEqual([])
})
