/** Keeps the cluster's VM defaults away from fields that a manifest explicitly leaves empty. */
import { VirtualMachineServiceService } from '@keelson/shared/api'
import type { ManifestCall, Values } from '../../resource/index.ts'

/** The API cannot tell an empty list from an omitted one, so the request says which it is. */
export function createFromManifest(_name: string, spec: Values, written: Values): ManifestCall {
  const cloudInit = written.cloudInit as Values | null | undefined
  return {
    method: VirtualMachineServiceService.createVirtualMachine,
    request: {
      spec,
      ...(written.interfaces !== undefined && { noDefaultNetwork: true }),
      ...(cloudInit === null && { noDefaultCloudInit: true }),
      ...(cloudInit?.sshKeys !== undefined && { noSavedKeys: true }),
    },
  }
}

/** A spec that gives the same VM whatever the defaults are. */
export function exportedSpec(spec: Values): Values {
  const { cloudInit, interfaces = [] } = spec
  return { ...spec, interfaces, cloudInit: cloudInit ? { sshKeys: [], ...cloudInit } : null }
}
