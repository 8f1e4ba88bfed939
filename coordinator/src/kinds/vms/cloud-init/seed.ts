/**
 * Generates a VM's cloud-init NoCloud seed. Everything except user and vendor data is JSON, which
 * is valid YAML and needs no further quoting.
 */
import { buildNetworkConfig, EMPTY_USER_DATA } from '@keelson/shared/cloud-init'
import { localName, type VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { GUEST_AGENT_VENDOR_DATA } from './guest-agent.ts'

/**
 * The files of the VM's NoCloud seed disk, by file name; undefined if it has no cloud-init data. In
 * rescue mode, this is the seed of the rescue system.
 */
export function buildCloudInitSeed(
  state: StateView,
  { meta, spec, status }: VirtualMachine,
): Readonly<Record<string, string>> | undefined {
  const { cloudInit } = status.rescue ?? spec
  if (!cloudInit) return undefined

  const metaData = {
    // cloud-init runs again when this changes.
    'instance-id': status.rescue?.instanceId ?? meta.uid,
    'local-hostname': localName(meta.name),
    'public-keys': cloudInit.sshKeys,
  }

  return {
    'meta-data': `${JSON.stringify(metaData, null, 2)}\n`,
    'user-data': cloudInit.userData || EMPTY_USER_DATA,
    ...(cloudInit.installGuestAgent && { 'vendor-data': GUEST_AGENT_VENDOR_DATA }),
    'network-config': buildNetworkConfig(status.interfaces, state.table('network')),
  }
}
