// Checks the layers of the client: a file may name only what its own folder or a lower row declares. All folders share
// one namespace, so the compiler cannot check this. The argument is the folder of the SDK, with its generated code.
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

const string Top = "the top folder";
const string Domains = "generated domain code";
const string ImplicitUsings = """
    global using System;
    global using System.Collections.Generic;
    global using System.IO;
    global using System.Linq;
    global using System.Net.Http;
    global using System.Threading;
    global using System.Threading.Tasks;
    """;

// The lowest row comes first. Folders of one row do not name each other.
string[][] rows =
[
    ["Base"],
    ["Core"],
    [Domains],
    ["Transfer"],
    ["Durable"],
    ["Lease", "Notice", "Rpc", "Kv", "Stream", "Schedule"],
    ["Commit"],
    ["Queue"],
    [Top],
    ["Typed"],
    ["Flows"],
    ["Testing"],
];

// These generated files belong to no domain, and count as Base.
string[] shared =
    ["Bounds", "Conventions", "Defaults", "Errors", "Names", "Options", "Registry", "Routes", "Session", "Telemetry"];

string root = Path.Combine(args.Single(), "src", "Fitzwire.Client");
var language = new CSharpParseOptions(LanguageVersion.Latest, DocumentationMode.None);
SyntaxTree[] files =
[
    .. Directory.GetFiles(root, "*.cs", SearchOption.AllDirectories).Order().AsParallel().AsOrdered().Select(path =>
        CSharpSyntaxTree.ParseText(File.ReadAllText(path), language, Path.GetRelativePath(root, path))),
];
string[] libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
var compilation = CSharpCompilation.Create(
    "Fitzwire.Client",
    [.. files, CSharpSyntaxTree.ParseText(ImplicitUsings, language)],
    libraries.Select(path => MetadataReference.CreateFromFile(path)));

Dictionary<SyntaxTree, string> layers = files.ToDictionary(file => file, LayerOf);
string[] problems = [.. files.AsParallel().AsOrdered().SelectMany(file => ProblemsOf(file).Distinct())];
foreach (string problem in problems) Console.Error.WriteLine(problem);
return problems.Length == 0 ? 0 : 1;

static bool IsGenerated(SyntaxTree file) => Path.GetDirectoryName(file.FilePath) == "Gen";

static string StemOf(SyntaxTree file) => Path.GetFileNameWithoutExtension(file.FilePath);

string LayerOf(SyntaxTree file)
{
    if (IsGenerated(file)) return shared.Contains(StemOf(file)) ? "Base" : Domains;
    return file.FilePath.Split(Path.DirectorySeparatorChar) is [var folder, _, ..] ? folder : Top;
}

int RowOf(string layer) => Array.FindIndex(rows, row => row.Contains(layer));

// A partial type belongs to its hand-written part. Without one, it belongs to its lowest part.
string? HomeOf(ISymbol symbol) => symbol.OriginalDefinition.Locations
    .Select(location => location.SourceTree).OfType<SyntaxTree>()
    .OrderBy(IsGenerated).ThenBy(file => RowOf(layers[file]))
    .Select(file => layers[file]).FirstOrDefault();

IEnumerable<string> ProblemsOf(SyntaxTree file)
{
    string layer = layers[file];
    if (RowOf(layer) < 0)
    {
        yield return $"{file.FilePath}: the folder {layer} is in no row";
        yield break;
    }
    // The highest row may name everything. Generated methods are parts of the domains' classes, so in no single row.
    if (RowOf(layer) == rows.Length - 1 || layer == Domains) yield break;
    // The generated options belong to the methods of all rows, and hold values of those rows.
    if (IsGenerated(file) && StemOf(file) == "Options") yield break;
    SemanticModel model = compilation.GetSemanticModel(file);
    foreach (SyntaxNode node in file.GetRoot().DescendantNodes())
    {
        if (node is not (SimpleNameSyntax or ImplicitObjectCreationExpressionSyntax)) continue;
        if (node.Parent is NameEqualsSyntax { Parent: UsingDirectiveSyntax }) continue; // it declares an alias
        SymbolInfo found = model.GetSymbolInfo(node);
        if (found.Symbol is null && found.CandidateSymbols.IsEmpty && $"{node}" is not ("nameof" or "notnull"))
        {
            yield return $"{Place(node)}: {node} cannot be resolved";
        }
        foreach (ISymbol symbol in found.Symbol is { } one ? [one] : found.CandidateSymbols)
        {
            if (symbol is INamespaceSymbol || HomeOf(symbol) is not { } home) continue;
            if (home == layer || RowOf(home) < RowOf(layer)) continue;
            yield return $"{Place(node)}: {layer} must not name {symbol.OriginalDefinition} of {home}";
        }
    }
}

static string Place(SyntaxNode node) =>
    $"{node.SyntaxTree.FilePath}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}";
