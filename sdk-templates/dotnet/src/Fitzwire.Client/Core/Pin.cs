using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fitzwire;

/// <summary>
/// Accepts a broker that proves possession of one key, whatever the name, dates and issuer of its certificate.
/// </summary>
internal static class Pin
{
    /// <summary>Makes a handshake fail unless the broker's key has this hash, in lower-case hex.</summary>
    public static void Require(SslClientAuthenticationOptions secure, string pin)
    {
        secure.AllowTlsResume = false; // every connection proves the key
        secure.CertificateChainPolicy = new() // the chain does not count, so nothing is loaded to build it
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        secure.RemoteCertificateValidationCallback =
            (_, leaf, _, _) => leaf is X509Certificate2 shown && Has(shown, pin);
    }

    /// <summary>Throws for another key, because the platform's own error would not show the hashes.</summary>
    private static bool Has(X509Certificate2 leaf, string pin)
    {
        string hash = Hex.Text(SHA256.HashData(leaf.PublicKey.ExportSubjectPublicKeyInfo()));
        if (hash == pin) return true;
        string text = $"the broker's key is {Address.PinPrefix}{hash}, but the address pins {Address.PinPrefix}{pin}";
        throw Failures.Of(ErrorCodes.ConnRefused, text);
    }
}
