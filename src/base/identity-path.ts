/** The file that names the cluster, group and member of a data directory, relative to that directory. Pure. */
export const IDENTITY_PATH = 'identity.json'
