package io.github.zkcontroller;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** The TLS settings for the admin port of a secured cluster, which wants the certificate of the user admin. */
final class AdminTls {
  private static final char[] PASSWORD = "in memory only".toCharArray();

  private AdminTls() {}

  static SSLContext of(Path folder) {
    try {
      Path admin = folder.resolve("admin.pem");
      Certificate own = certificate(admin);
      PrivateKey key = KeyFactory.getInstance(own.getPublicKey().getAlgorithm())
          .generatePrivate(new PKCS8EncodedKeySpec(block(admin, "PRIVATE KEY")));
      KeyStore store = KeyStore.getInstance("JKS"); // PKCS12 would spend time on encrypting the key
      store.load(null, null);
      store.setKeyEntry("admin", key, PASSWORD, new Certificate[] {own});
      store.setCertificateEntry("authority", certificate(folder.resolve("ca.pem")));
      KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, PASSWORD);
      TrustManagerFactory trusted = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trusted.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keys.getKeyManagers(), trusted.getTrustManagers(), null);
      return context;
    } catch (IOException | GeneralSecurityException e) {
      throw new ClusterException("the credentials in " + folder + " cannot be used (" + e + ")", e);
    }
  }

  private static Certificate certificate(Path file) throws IOException, GeneralSecurityException {
    return CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(block(file, "CERTIFICATE")));
  }

  /** Returns the first block of a kind in a PEM file. */
  private static byte[] block(Path file, String kind) throws IOException {
    Matcher block = Pattern.compile("-----BEGIN " + kind + "-----([^-]+)-----END").matcher(Files.readString(file, UTF_8));
    if (!block.find()) {
      throw new IOException(file + " has no " + kind);
    }
    return Base64.getMimeDecoder().decode(block.group(1));
  }
}
