using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Fitzwire.Tests;

/// <summary>The XML documentation that an editor shows to the users of the packages.</summary>
public sealed partial class PublicDocumentationTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    [Theory]
    [InlineData("Fitzwire.Client")]
    [InlineData("Fitzwire.Extensions.DependencyInjection")]
    public void PublicNamesCiteNoRuleOfTheProtocol(string package)
    {
        Assembly assembly = Assembly.Load(package);
        HashSet<string> visible = [.. assembly.ExportedTypes.SelectMany(VisibleNames)];
        XElement[] shown =
        [
            .. XDocument.Load(Path.ChangeExtension(assembly.Location, "xml")).Descendants("member")
                .Where(member => visible.Contains(DocumentedName().Match(IdOf(member)).Value)),
        ];
        Assert.True(shown.Length > assembly.ExportedTypes.Count(), "the documentation of public members is not found");
        Assert.Empty(shown.SelectMany(member => Rule().Matches(member.Value).Select(id => $"{IdOf(member)}: {id}")));
    }

    private static string IdOf(XElement member) => member.Attribute("name")!.Value;

    /// <summary>Returns the names of a type and of its public and protected members. Overloads share a name.</summary>
    private static IEnumerable<string> VisibleNames(Type type)
    {
        string name = type.FullName!.Replace('+', '.');
        return type.GetMembers(Declared).Where(IsVisible)
            .Select(member => $"{name}.{member.Name.Replace('.', '#')}").Append(name);
    }

    private static bool IsVisible(MemberInfo member) => member switch
    {
        MethodBase method => method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly,
        FieldInfo field => field.IsPublic || field.IsFamily || field.IsFamilyOrAssembly,
        PropertyInfo property => property.GetAccessors(nonPublic: true).Any(IsVisible),
        EventInfo handler => IsVisible(handler.AddMethod!),
        _ => false, // a nested type is among the exported types
    };

    /// <summary>The name in an ID such as <c>M:Fitzwire.Flow.StepAsync``1(System.String)</c>.</summary>
    [GeneratedRegex(@"(?<=^\w:).+?(?=``|\(|$)")]
    private static partial Regex DocumentedName();

    /// <summary>A rule's ID such as Q-31, or the name of a page of the protocol.</summary>
    [GeneratedRegex(@"\b[A-Z]{1,2}-\d+|\w\.md section")]
    private static partial Regex Rule();
}
