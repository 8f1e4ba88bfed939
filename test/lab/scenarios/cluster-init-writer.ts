/** The guest's writes that must survive the faults of the `cluster-init` scenario. */
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import type { FreshCluster } from '../fresh-cluster.ts'

/** Writes and syncs a numbered sector every second in the guest `web`. */
export interface GuestWriter extends Disposable {
  /** Resolves right after the guest has acknowledged a new write. */
  untilWriting(): Promise<void>
  /** Waits for new writes, then reads back every write that the guest has acknowledged. */
  verify(): Promise<void>
  /** Expects the guest to shut down in order, and to come back with even its very last write. */
  verifyAcrossShutdown(shutDown: () => Promise<void>): Promise<void>
  /** Makes a change while the guest writes, and expects no restart and no lost write. */
  keepsRunning(change: () => Promise<void>): Promise<void>
}

const SECTORS_PER_MIB = 2_048
/** The writes go behind the guest's image. */
const IMAGE_MIB = 32
const PATIENCE_MS = 1_800_000
const SSH = './keelson vm ssh web -- -oServerAliveInterval=20'

/** Like a database, the guest goes on writing after the power button. It ends with this sector. */
const LAST_SECTOR = (IMAGE_MIB + 15) * SECTORS_PER_MIB
const SLOW_SHUTDOWN = `sleep 20; echo clean | dd of=/dev/vda seek=${LAST_SECTOR} conv=sync,fsync`

/** Polls until a condition holds. */
export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  intervalMs = 10_000,
): Promise<void> {
  const deadline = Date.now() + PATIENCE_MS
  while (!(await holds())) {
    assert.ok(Date.now() < deadline, `gave up waiting for ${what}`)
    await delay(intervalMs)
  }
}

/** The loop starts once per boot, outlives SSH connections, and ends at the first I/O error. */
function writeFrom(first: number): string {
  return `echo boot $(cat /proc/sys/kernel/random/boot_id)
    if [ ! -e /synced ]; then
      touch /synced; trap "" HUP; n=${first}
      while echo $n | dd of=/dev/vda seek=$((${IMAGE_MIB * SECTORS_PER_MIB} + n)) conv=sync,fsync status=none
      do echo synced $n; n=$((n + 1)); sleep 1; done >/synced 2>&1 &
    fi
    exec tail -n 1 -f /synced`
}

/** Starts writing, and reconnects when the guest moves or restarts. */
export function startWriter({ keelson, workstation }: FreshCluster): GuestWriter {
  let acknowledged = 0
  let bootId = ''
  let isStopped = false

  async function follow(): Promise<void> {
    while (!isStopped) {
      await workstation.run(`${SSH} '${writeFrom(acknowledged + 1)}'`, {
        killWhen(output) {
          bootId = /boot (\S{36})\n/.exec(output)?.[1] ?? bootId
          acknowledged = Number(/^.*synced (\d+)\n/s.exec(output)?.[1] ?? acknowledged)
          return isStopped
        },
      })
      await delay(10_000)
    }
  }

  async function untilWriting(): Promise<void> {
    // The first lines may be old ones that were still on their way.
    for (let round = 0; round < 3; round++) {
      const seen = acknowledged
      await until('a new write', () => acknowledged > seen, 50)
    }
  }

  async function verify(): Promise<void> {
    await untilWriting()
    const expected = Array.from({ length: acknowledged }, (_, index) => `${index + 1}`)
    const sizeMiB = Math.ceil((acknowledged + 1) / SECTORS_PER_MIB)
    const read = `dd if=/dev/vda iflag=direct bs=1M skip=${IMAGE_MIB} count=${sizeMiB} | tr -d "\\0"`
    await until('the written sectors', async () => {
      const { code, stdout } = await workstation.run(`${SSH} '${read}'`)
      if (code === 0) assert.deepEqual(stdout.split('\n', expected.length), expected)
      return code === 0
    })
  }

  void follow()
  return {
    untilWriting,
    verify,
    async verifyAcrossShutdown(shutDown) {
      await untilWriting()
      await keelson(`vm ssh web -- 'sed -i "1a ${SLOW_SHUTDOWN}" /etc/acpi/PWRF/*'`)

      await shutDown()
      await verify()

      const last = await keelson(`vm ssh web -- dd if=/dev/vda skip=${LAST_SECTOR} count=1`)
      assert.match(last, /^clean\n/)
    },
    async keepsRunning(change) {
      await untilWriting()
      const before = bootId
      await change()
      await verify()
      assert.equal(bootId, before, 'the guest has restarted')
    },
    [Symbol.dispose]() {
      isStopped = true
    },
  }
}
