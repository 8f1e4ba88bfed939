/** Rolling reboots: preflight checks, planning and execution. */
export * from './over-ssh.ts'
export * from './over-talos.ts'
export * from './preflight.ts'
export { REBOOT_LABEL } from './progress-label.ts'
export * from './rolling.ts'
