/** `cluster upgrade` from the previous release while a guest writes, and from an older one. */
import { join } from 'node:path'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { build } from '../fresh-containers.ts'
import { createFirstVm, type GuestSite, initCluster, startGuestSite } from './guest-site.ts'

const PREVIOUS = PREVIOUS_RELEASE.version
/** The newest release outside the upgrade window. */
const TOO_OLD = { version: '0.4.0', commit: 'bea99e32' }

const cliOf = (commit: string): string =>
  join(build('test/lab/image/previous-checkout', commit), 'keelson')

const OLD_CLI = cliOf(PREVIOUS_RELEASE.commit)
const SERVERS = ['a', 'b', 'c']

/** Syncs one numbered sector a second, behind the image, until /stop exists or a write fails. */
const WRITE = `trap "" HUP; n=1
  while [ ! -e /stop ] && echo $n | dd of=/dev/vda seek=$((65536 + n)) conv=sync,fsync status=none
  do echo $n; n=$((n + 1)); sleep 1; done >/synced 2>&1 </dev/null &`

const READ = 'dd if=/dev/vda iflag=direct bs=1M skip=32 count=4 | tr -d "\\0"'
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id'

let site: GuestSite

async function versions(cli?: string): Promise<string[]> {
  const coordinators = await site.keelson('cluster coordinator list', cli)
  const agents = await site.keelson('node list -o wide', cli)
  return `${coordinators}${agents}`.match(/(?<= )0\.\d+\.\d+(?=\s)/g) ?? []
}

describe(`a cluster of release ${PREVIOUS}`, { timeout: 1_800_000 }, () => {
  let bootId: string

  const inGuest = (script: string, cli?: string) => site.keelson(`vm ssh web -- '${script}'`, cli)
  const lastSynced = async (cli?: string) => Number(await inGuest('tail -n 1 /synced', cli))

  beforeAll(async () => {
    site = await startGuestSite(SERVERS)
  })
  afterAll(() => site?.stop())

  it('is set up by its own CLI, and runs a writing guest', async () => {
    await initCluster(site, OLD_CLI)

    for (const name of SERVERS.slice(1)) {
      await site.keelson(`cluster coordinator add ${site.server(name).url}`, OLD_CLI)
    }

    await createFirstVm(site, OLD_CLI)

    bootId = await inGuest(BOOT_ID, OLD_CLI)
    await inGuest(WRITE, OLD_CLI)

    await expect.poll(() => lastSynced(OLD_CLI)).toBeGreaterThan(0)
    expect(await versions(OLD_CLI)).toEqual(Array(SERVERS.length + 1).fill(PREVIOUS))
  })

  it('upgrades all coordinators and the agent while the guest keeps writing', async () => {
    await site.keelson('cluster upgrade')

    expect(await versions()).toEqual(Array(SERVERS.length + 1).fill(manifest.version))
    expect(await inGuest(BOOT_ID)).toBe(bootId)
    await expect.poll(() => lastSynced()).toBeGreaterThan(await lastSynced())
    await site.keelson('cluster verify')
  })

  it('has every acknowledged write after the new agent restarts the VM', async () => {
    const acknowledged = await inGuest('touch /stop; sleep 5; cat /synced')

    await site.keelson('vm stop web')
    await site.keelson('vm start web')

    expect(await inGuest(BOOT_ID)).not.toBe(bootId)
    expect(acknowledged).toMatch(/^(\d+\n){10,}$/)
    expect(await inGuest(READ, OLD_CLI)).toBe(acknowledged)
  })

  it.each(SERVERS)('still takes its hourly state backup on %s', async (name) => {
    const backups = '/var/backups/keelson-state'
    const output = await site.server(name).ok(`set -e
      rm -f ${backups}/*
      systemctl start keelson-state-backup || { journalctl -n 20 -u keelson-state-backup >&2; false; }
      systemctl is-active keelson-state-backup.timer
      find ${backups} -size +1 -type f -printf '%f\\n' | sort`)

    expect(output.trim()).toMatch(/^active\nday-\d\.backup\nhour-\d\d\.backup$/)
  })
})

describe(`a cluster of release ${TOO_OLD.version}`, { timeout: 1_800_000 }, () => {
  /** The installed programs and units, and the running processes. */
  const installation = (): Promise<string> =>
    site.server('a').ok(`ls -l --full-time /opt/keelson-*/ /etc/systemd/system/keelson*
      systemctl show -P InvocationID keelson-coordinator keelson-agent`)

  beforeAll(async () => {
    site = await startGuestSite(['a'])
  })
  afterAll(() => site?.stop())

  it('is set up by its own CLI', async () => {
    const cli = cliOf(TOO_OLD.commit)
    await initCluster(site, cli)

    expect(await versions(cli)).toEqual([TOO_OLD.version, TOO_OLD.version])
  })

  it.each(['cluster upgrade', 'node upgrade --all'])(
    'is refused by "%s" with the remedy, before any change',
    async (line) => {
      const before = await installation()
      const { code, stderr } = await site.run(line.split(' '))

      expect(code).not.toBe(0)
      expect(stderr).toContain(`runs ${TOO_OLD.version}`)
      expect(stderr).toContain(`with the CLI of ${PREVIOUS}, run: keelson cluster upgrade`)
      expect(await installation()).toBe(before)
    },
  )

  it('is upgraded by following the remedy', async () => {
    await site.keelson('cluster upgrade', OLD_CLI)
    await site.keelson('cluster upgrade')

    expect(await versions()).toEqual([manifest.version, manifest.version])
    await site.keelson('cluster verify')
  })
})
