/** The rule for BGP passwords, which the CLI, the coordinator and agents all check. */

/** The passwords that TCP MD5 and BIRD's strings, which have no escapes, can both hold. */
export const BGP_PASSWORD: RegExp = /^[ !#-[\]-~]{1,80}$/
