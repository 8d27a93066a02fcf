/** Advice names server options by their flags. This is the note for members that are configured in another form. */

export const OTHER_FORMS_NOTE: string =
  "A member with a configuration file ignores flags: write each --KEY=VALUE as `KEY: VALUE` in that file. " +
  "If it has ETCD_ variables, change those.";

/** For advice that may name any option, including those whose key is not the flag's name. */
export const CONFIG_FILE_NOTE: string =
  "Messages name settings by their flags, which a member with a configuration file ignores: write --KEY=VALUE as " +
  "`KEY: VALUE` in that file. TLS settings are in sections, such as `cert-file` under `peer-transport-security` for " +
  "--peer-cert-file. The manual's flag reference lists the keys that differ.";
