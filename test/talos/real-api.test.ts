/**
 * The `talos` commands against Talos' own machined and apid in a guest. With UPDATE_GOLDEN=1, it
 * records the answers that the fake API is tested against.
 */
import { existsSync } from 'node:fs'
import { copyFile, readFile } from 'node:fs/promises'
import { systemClock } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { announcesShutdown } from '../../agent/src/agent/talos-shutdown.ts'
import { readMachine } from '../../cli/src/talos/index.ts'
import { lacksParts } from '../kubernetes/operators/supplied-parts.ts'
import { installTools } from '../suites/packages.ts'
import { GUEST_ADDRESS, INSTALLER } from './guest/config.ts'
import { startTalosGuest, TALOS_PARTS, type TalosGuest } from './guest/node.ts'
import { startInitTools } from './init/tools.ts'
import { diskUsages, onNode, probeApi } from './probes.ts'
import { readRecordedAnswers, recordAnswers, recordResources } from './recording.ts'
import { createWorkstation, type Workstation } from './workstation.ts'

const POLLING = { timeout: 600_000, interval: 5_000 }
const APPLY = 'talos apply --kind LVM_THIN --bundle paas-full --yes'

const stack = new AsyncDisposableStack()
let guest: TalosGuest
let keelson: Workstation
let init: string

const read = (name: string): Promise<string> => readFile(keelson.path(name), 'utf8')
const readBootId = (): Promise<string> => guest.talosctl('read /proc/sys/kernel/random/boot_id')

/** Creates a talosconfig in a file that is named after the role. */
async function login(role: string): Promise<string> {
  await guest.talosctl(`config new --roles ${role} ${role}`)
  return read(role)
}

describe.skipIf(lacksParts('the real Talos API', ...TALOS_PARTS))('real Talos', () => {
  beforeAll(async () => {
    installTools(['test/talos/guest'])
    keelson = stack.use(await createWorkstation('', systemClock))
    guest = stack.use(await startTalosGuest(keelson.path('')))

    const { registry } = stack.use(await startInitTools(keelson.path('')))

    // The guest runs no Kubernetes, so nothing listens at its endpoint.
    init =
      `talos init ${guest.endpoint} --registry http://${registry} --domain example.org --yes ` +
      `--bundle distro-hosted --patch offline.yaml --endpoint https://127.0.0.1:${await freePort()}`
    await vi.waitFor(() => keelson.ok(`${init} --dry-run`), POLLING)
  })
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') {
      process.stderr.write((await guest.readConsole()).slice(-8_000))
    }
  })
  afterAll(() => stack.disposeAsync())

  it.each([
    ['--system-disk /dev/vdb', 'Talos is already on /dev/vda'],
    ['--pool-disk /dev/vda', 'cannot be both the system disk and a pool disk'],
  ])('stays in maintenance mode after talos init %s', async (flags, message) => {
    expect((await keelson.run(`${init} ${flags}`)).stderr).toContain(message)
  })

  it('is configured and bootstrapped by "talos init", which can be repeated', async () => {
    const first = keelson.run(init)
    await expect.poll(() => existsSync(keelson.path('talos/talos/kubeconfig')), POLLING).toBe(true)
    keelson.interrupt()
    await first

    const { stderr } = await keelson.run(`${init} --timeout 30s`)
    expect(stderr).toMatch(/already configured.*waiting for the nodes to register/s)
    expect(stderr).not.toContain('bootstrapping')
    expect(await read('talos/talos/kubeconfig')).toMatch(
      /^apiVersion: v1\n.*client-key-data: \S+\n$/s,
    )

    await copyFile(keelson.path('talos/talos/talosconfig'), keelson.path('talosconfig'))
    await guest.talosctl(`config node ${GUEST_ADDRESS}`)
    await expect
      .poll(async () => onNode(await read('talosconfig'), readMachine), POLLING)
      .toMatchObject({ stage: 'running', isReady: true, isEtcdHealthy: true })
    expect(await guest.talosctl('read /etc/lvm/lvm.conf')).toContain('global_filter')
    expect(await guest.talosctl('read /proc/modules')).toContain('openvswitch')
  })

  it('gives each API role the same answers as in the stored recordings', async () => {
    const answers = await probeApi(login)
    if (process.env.UPDATE_GOLDEN) {
      await recordAnswers(answers)
      await onNode(await read('talosconfig'), recordResources)
    }

    expect(answers).toEqual(await readRecordedAnswers())
  })

  it('reports its hardware to a client with the reader role, and does not offer the system disk', async () => {
    const report = JSON.parse(
      await keelson.ok('talos hardware show --talosconfig os:reader -o json'),
    )

    expect(report.node).toBe('guest')
    expect(diskUsages(report)).toEqual({ vda: 'OS', vdb: undefined })
  })

  it.each([
    [`${APPLY} --replicated`, 'its image lacks siderolabs/drbd'],
    [
      `${APPLY} --talosconfig os:operator --node ${GUEST_ADDRESS}`,
      'os:admin to change or reboot it',
    ],
    ['talos upgrade --image registry.test/missing:v1.11.7 --yes', 'error pulling image'],
  ])('is not changed by %s', async (command, message) => {
    expect((await keelson.run(command)).stderr).toContain(message)
    expect(await guest.readConsole()).not.toMatch(/apply config request|(reboot|upgrade) sequence/)
  })

  it('boots with the settings from "talos apply", which changes nothing when repeated', async () => {
    const bootId = await readBootId()
    await keelson.ok(`${APPLY} --no-reboot`)
    expect(await guest.talosctl('read /etc/cri/conf.d/cri.toml')).not.toContain('device_ownership')
    expect(await keelson.ok(`${APPLY} --dry-run`)).toContain('staged configuration')
    await keelson.ok(APPLY)
    expect(await readBootId()).not.toBe(bootId)
    expect(await guest.talosctl('read /etc/lvm/lvm.conf')).toContain('global_filter')
    expect(await guest.talosctl('read /proc/modules')).toContain('dm_thin_pool')
    expect(await guest.talosctl('read /etc/cri/conf.d/cri.toml')).toContain(
      'device_ownership_from_security_context = true',
    )
    expect(await keelson.ok(APPLY)).toContain('unchanged')
  })

  it('goes through an upgrade, which is reported as failed if the old version returns', async () => {
    const { stderr } = await keelson.run(`talos upgrade --image ${INSTALLER} --yes`)
    expect(stderr).toContain(`guest has booted without ${INSTALLER}`)
  })

  it('logs a shutdown message that the agent recognizes before it stops the pods', async () => {
    const boots = (await guest.readConsole()).split('Linux version').slice(1)
    const logs = boots.map((log) => log.split('task stopAllPods')[0]!)
    expect(logs.map(announcesShutdown)).toEqual([true, true, false])
  })
})
