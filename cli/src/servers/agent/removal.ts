/** Uninstalls the agent over SSH, and finds Keelson data that would be left behind. */

import { dirname } from 'node:path'
import type { RemoteHost } from '@keelson/shared/exec'
import { SPEAKER_LINK_PREFIX } from '@keelson/shared/node-items'
import { DRBD_DROP_INS } from '../host/index.ts'
import {
  AGENT_DATA,
  AGENT_DIRECTORY,
  SETTINGS_FILE,
  SLICE_DROP_IN,
  TOKEN_FILE,
  UNIT_DROP_IN_DIRECTORY,
  UNIT_FILE,
} from './agent-files.ts'

const BGP_DIRECTORY = '/run/keelson/networks-bgp'

/** The cluster may give a speaker's addresses to others. */
const REMOVE_SPEAKER_LINKS = `
    PATH="$PATH:/usr/sbin:/sbin"
    for link in $(ls /sys/class/net | grep ^${SPEAKER_LINK_PREFIX}); do
      ovs-vsctl --timeout=30 del-port "$link" || exit 0
    done
    nft delete table inet keelson-bgp`

/** What the agent sets up for encryption in transit, which would block the next cluster. */
const REMOVE_TUNNEL = `
    [ -d ${AGENT_DATA}/wireguard ] || exit 0
    PATH="$PATH:/usr/sbin:/sbin"
    ip link delete keelson-wg
    nft delete table inet keelson-wg
    for link in $(ls /sys/class/net); do tc filter delete dev "$link" ingress protocol ip pref 6091; done
    for table in 6091 6094; do
      while ip -4 rule delete priority 6 table $table; do :; done
      ip -4 route flush table $table
    done`

/** One line per storage object with Keelson's tags, whether or not the cluster knows it. */
export async function listTaggedStorage(host: RemoteHost): Promise<string[]> {
  const found = await host.run(`
    export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
    if command -v vgs >/dev/null; then
      vgs --noheadings -o vg_name @keelson | sed 's/^ */volume group /'
      lvs --noheadings -o vg_name,lv_name --separator / @keelson | sed 's/^ */logical volume /'
    fi
    if [ -e /dev/zfs ] && command -v zfs >/dev/null; then
      zfs get -H -o name -s local keelson:pool | sed 's/^/ZFS dataset /'
    fi
    losetup -n -O BACK-FILE 2>/dev/null | grep -E '/volumes/[a-z0-9-]+[.][0-9a-f-]{36}[.]img' | sed 's/^/loop device of /'
    true`)

  return found.split('\n').filter((line) => line !== '')
}

/** Stops the agent and removes everything it has but Debian packages. */
export async function removeAgent(host: RemoteHost): Promise<void> {
  await host.run(`
    systemctl disable -q --now keelson-agent 2>/dev/null
    systemctl stop keelson-watchdog 2>/dev/null
    # BIRD outlives the agent, and would keep announcing its last routes.
    [ ! -S ${BGP_DIRECTORY}/bird.sock ] || birdc -s ${BGP_DIRECTORY}/bird.sock down >/dev/null
    rm -rf ${BGP_DIRECTORY}
    (${REMOVE_SPEAKER_LINKS}) 2>/dev/null
    (${REMOVE_TUNNEL}) 2>/dev/null
    rm -rf ${AGENT_DIRECTORY} ${AGENT_DATA} ${UNIT_DROP_IN_DIRECTORY} /run/keelson/volumes /etc/drbd.d/keelson.res
    rm -f ${UNIT_FILE} ${SLICE_DROP_IN} ${SETTINGS_FILE} ${TOKEN_FILE} /run/keelson/machines/watchdog.json
    rm -f ${DRBD_DROP_INS.join(' ')}
    rm -f /etc/udev/rules.d/59-keelson.rules /run/udev/rules.d/59-keelson.rules
    rmdir --ignore-fail-on-non-empty /run/keelson/machines /run/keelson /etc/keelson ${dirname(SLICE_DROP_IN)} 2>/dev/null
    # What LVM wrote down of groups whose disks are gone.
    grep -ls '"keelson"' /etc/lvm/backup/* | xargs -r rm -f
    systemctl daemon-reload`)
}
