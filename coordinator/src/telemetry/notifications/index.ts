/** Notifications: groups changes of the cluster's problems, and sends them by webhook or e-mail. */
export * from './delivery.ts'
export * from './notifier.ts'
export * from './send.ts'
