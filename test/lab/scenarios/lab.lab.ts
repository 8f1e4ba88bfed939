/**
 * The lab itself, by bare commands: if this fails, a failure of any other scenario says nothing
 * about the product. A volume in a thin pool is replicated to a second host and survives the first.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Lab, type LabHost, startLab } from '../index.ts'

const RESOURCE = `
global { usage-count no; }
resource r0 {
  net { protocol C; ping-int 2; connect-int 2; }
  device /dev/drbd1000 minor 1000;
  disk /dev/vg/r0;
  meta-disk internal;
  on n1 { address 10.77.0.1:7100; }
  on n2 { address 10.77.0.2:7100; }
}
`

const SUM = 'dd if=/dev/drbd1000 bs=1M count=8 iflag=direct status=none | sha256sum'

describe('three lab nodes', () => {
  let lab: Lab
  let n1: LabHost
  let n2: LabHost
  beforeAll(async () => {
    lab = await startLab()
    n1 = lab.host('n1')
    n2 = lab.host('n2')
  })
  afterAll(() => lab?.[Symbol.asyncDispose]())

  it('reach each other, except over a cut link', async () => {
    const ping = (to: string) => n1.sh(`ping -c 1 -W 2 ${to}`).then(({ exitCode }) => exitCode)
    expect([await ping('n2'), await ping('n3')]).toEqual([0, 0])
    lab.cut('n1', 'n2')
    expect([await ping('n2'), await ping('n3')]).toEqual([1, 0])
    lab.heal('n1', 'n2')
    expect(await ping('n2')).toBe(0)
  })

  it('replicate a thin volume', async () => {
    const prepare = async (host: LabHost) => {
      await host.write('/etc/drbd.conf', RESOURCE)
      await host.ok(`
        set -e
        modprobe drbd
        vgcreate -q vg ${host.disk('d1')}
        lvcreate -q --type thin-pool -L 1G -n pool vg
        lvcreate -q -V 128M --thinpool pool -n r0 vg
        drbdadm create-md --force r0
        drbdadm up r0`)
    }

    await Promise.all([prepare(n1), prepare(n2)])
    await n1.waitFor('drbdadm cstate r0 | grep -x Connected')

    // Both are empty, so there is nothing to copy.
    await n1.ok('drbdadm -- --clear-bitmap new-current-uuid r0 && drbdadm primary r0')
    await n1.ok('dd if=/dev/urandom of=/dev/drbd1000 bs=1M count=8 oflag=direct status=none')
  })

  it("keep a volume's data when the first node loses power, and resync that node afterwards", async () => {
    const written = await n1.ok(SUM)
    await n1.powerCut()
    await n2.waitFor('drbdadm cstate r0 | grep -x WFConnection')
    await n2.ok('drbdadm primary r0')
    expect(await n2.ok(SUM)).toBe(written)
    await n2.ok('dd if=/dev/urandom of=/dev/drbd1000 bs=1M count=4 oflag=direct status=none')

    await n1.boot()
    await n1.ok('modprobe drbd && vgchange -q -ay vg && drbdadm up r0')
    await n1.waitFor('drbdadm dstate r0 | grep -x UpToDate/UpToDate')

    const changed = await n2.ok(SUM)
    expect(changed).not.toBe(written)
    await n2.ok('drbdadm secondary r0')
    await n1.ok('drbdadm primary r0')
    expect(await n1.ok(SUM)).toBe(changed)
  })

  it('lose a disk while it is used, and get it back', async () => {
    const disk = n1.disk('scsi')
    await n1.ok(`mkfs.ext4 -q ${disk} && mount ${disk} /mnt && echo here >/mnt/file && sync`)
    await n1.yankDisk('scsi')
    expect((await n1.sh('touch /mnt/other && sync -f /mnt')).exitCode).not.toBe(0)
    await n1.ok('umount /mnt')
    await n1.plugDisk('scsi')
    expect(await n1.ok(`mount ${disk} /mnt && cat /mnt/file`)).toBe('here')
  })
})
