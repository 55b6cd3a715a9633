/** Recognises env files that are still encrypted. Their ciphertext would otherwise reach containers as values. */

const signatures = {
  SOPS: /^[^#\n=:]*[=:][ \t]*["']?ENC\[AES256_GCM,data:/m,
  age: /^\s*(age-encryption\.org\/v1|-----BEGIN AGE ENCRYPTED FILE-----)/,
  GnuPG: /^\s*-----BEGIN PGP MESSAGE-----/,
  'Ansible Vault': /^\s*\$ANSIBLE_VAULT;/,
};

/** The name of the tool that encrypted the text, if any. */
export const encryptedWith = (text: string): string | undefined =>
  Object.entries(signatures).find(([, signature]) => signature.test(text))?.[0];
