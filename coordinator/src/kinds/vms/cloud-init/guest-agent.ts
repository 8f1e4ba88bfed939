/** Installs the QEMU guest agent in a new guest, through cloud-init's vendor data. */
import type { Image } from '@keelson/shared/model'

/**
 * A script, because `packages` or `runcmd` in user data would replace those of a cloud-config.
 *
 * The first attempt runs within cloud-init, so that it does not hold the package manager's lock
 * while user scripts and provisioning tools need it. Only the download has a time limit: an
 * interrupted installation would damage the package database. A failure never fails cloud-init.
 *
 * This text is part of the desired state of every VM that uses it.
 */
export const GUEST_AGENT_VENDOR_DATA = `#!/bin/sh
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
agent=qemu-guest-agent

install_agent() {
  if command -v apt-get >/dev/null; then
    install="apt-get -qy --no-install-recommends install $agent"
    timeout $1 sh -c "apt-get -q -o Acquire::Retries=0 update; $install --download-only" &&
      $install --no-download
  else
    timeout $1 dnf -y install --downloadonly $agent && dnf -y install $agent
  fi && systemctl start --no-block $agent
}

if command -v qemu-ga >/dev/null; then
  exit 0
elif [ "$1" = retry ]; then
  install_agent 600
else
  install_agent 20 || systemd-run --no-block --unit keelson-guest-agent --on-active 1min \\
    -p After=cloud-final.service -p Restart=on-failure -p RestartSec=10min \\
    -p StartLimitBurst=12 -p StartLimitIntervalSec=infinity /bin/sh "$0" retry
  exit 0
fi
`

/** Whether VMs from this image get the QEMU guest agent by default. Only catalog images do. */
export function installsGuestAgentByDefault(image: Image | undefined): boolean {
  return Boolean(image?.spec.catalog)
}
