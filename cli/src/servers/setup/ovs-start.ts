/** Keeps Debian 12's Open vSwitch from starting so early that it forwards nothing. */
import { type NodeRepair, readSystemdFile, writeFiles } from '../host/index.ts'
import { RECORD_FILE } from './record.ts'

/** The systemd drop-in that delays the start. */
export const OVS_DROP_IN = '/etc/systemd/system/ovs-vswitchd.service.d/10-keelson.conf'

/** For servers on which the setup has installed Open vSwitch. Takes effect at the next boot. */
export const ovsStartDelay: NodeRepair = {
  summary: 'start Open vSwitch at least 10 seconds after boot',
  when: 'before-agent',

  async isNeeded(host) {
    const applies = `[ -e ${RECORD_FILE} ] && [ -e /etc/default/openvswitch-switch ]`
    const output = await host.run(`if ${applies} && [ ! -e ${OVS_DROP_IN} ]; then echo needed; fi`)
    return output.includes('needed')
  },

  async apply(host) {
    const content = await readSystemdFile('keelson-ovs-vswitchd.conf')
    await writeFiles(host, [{ path: OVS_DROP_IN, content, mode: '644' }])
    await host.run('systemctl daemon-reload')
  },
}
