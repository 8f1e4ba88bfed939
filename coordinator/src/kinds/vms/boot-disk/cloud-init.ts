/** Chooses the cloud-init data of a reinstalled system or a rescue system. */
import { findCatalogImage } from '@keelson/shared/image-catalog'
import { type CloudInit, formatSize, type Image, type VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import {
  checkCloudInit,
  checkCloudInitContent,
  installsGuestAgentByDefault,
  requireSeedFits,
  seedBytes,
} from '../cloud-init/index.ts'
import { vmDefaultsOf } from '../defaults/index.ts'

/** The values that a request overrides. */
export interface CloudInitRequest {
  readonly sshKeys: readonly string[]
  readonly userData?: string | undefined
  readonly loginUser?: string | undefined
}

/** The per-node seed limit counts only the data in VM specs, so a rescue seed must stay small. */
const RESCUE_SEED_BYTES = 4096

/**
 * The VM's cloud-init data after a reinstall. Returns undefined, which keeps the current data, if
 * the request overrides nothing and the image is not from the catalog. Only catalog images bring a
 * default login user and the guest agent.
 */
export function reinstallCloudInit(
  state: StateView,
  vm: VirtualMachine,
  image: Image,
  request: CloudInitRequest,
): CloudInit | undefined {
  const { spec, status } = vm
  const { loginUser, sshKeys, userData } = request
  if (sshKeys.length === 0 && userData === undefined && !loginUser && !image.spec.catalog) {
    return undefined
  }

  const base = spec.cloudInit ?? { sshKeys: savedKeys(state, vm), userData: '' }
  const defaults = installsGuestAgentByDefault(image) ? { installGuestAgent: true } : {}
  const cloudInit = applyOverrides({ ...defaults, ...base }, image, request)
  requireSeedFits(state, status.node, { ...vm, spec: { ...spec, cloudInit } })
  return cloudInit
}

/**
 * Builds the cloud-init data of a VM's rescue system. The SSH keys come from the request, or else
 * from the VM, or else from its owner's saved keys. The VM's own user data is left out, because it
 * could format the disks. Raises INVALID_ARGUMENT if the result is too large.
 */
export function rescueCloudInit(
  state: StateView,
  vm: VirtualMachine,
  image: Image,
  request: CloudInitRequest,
): CloudInit {
  const vmKeys = vm.spec.cloudInit?.sshKeys ?? []
  const sshKeys = vmKeys.length > 0 ? vmKeys : savedKeys(state, vm)
  const cloudInit = applyOverrides({ sshKeys, userData: '' }, image, request)

  // The rescue seed is sent in place of the VM's own, so it may always be as large as that.
  const limitBytes = Math.max(RESCUE_SEED_BYTES, seedBytes(vm.spec))
  if (seedBytes({ ...vm.spec, cloudInit }) > limitBytes) {
    refuseInvalid(
      `the SSH keys and user data of the rescue system exceed ${formatSize(limitBytes)}; name fewer keys, or shorten the user data`,
    )
  }

  return cloudInit
}

/** The SSH public keys that the VM's owner has saved for new VMs. */
function savedKeys(state: StateView, { meta }: VirtualMachine): readonly string[] {
  return vmDefaultsOf(state, meta.tenant ?? '').sshKeys
}

/**
 * Returns `base` with the SSH keys, user data and login user that the request sets, and validates
 * the result. If the request names no login user, the image's catalog entry takes precedence over
 * `base`.
 */
function applyOverrides(base: CloudInit, image: Image, request: CloudInitRequest): CloudInit {
  const loginUser =
    request.loginUser || findCatalogImage(image.spec.catalog)?.loginUser || base.loginUser

  const cloudInit: CloudInit = {
    ...base,
    sshKeys: request.sshKeys.length > 0 ? request.sshKeys.map((key) => key.trim()) : base.sshKeys,
    userData: request.userData ?? base.userData,
    ...(loginUser && { loginUser }),
  }

  checkCloudInit(cloudInit, 'cloud_init')
  checkCloudInitContent(cloudInit, base)
  return cloudInit
}
