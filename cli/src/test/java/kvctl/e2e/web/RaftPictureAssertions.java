package kvctl.e2e.web;

/** Checks that the drawing of a Raft group can be read on a projector, by measuring the elements in the browser. */
final class RaftPictureAssertions {
    /**
     * A JavaScript function that describes each text of an SVG element that is smaller than a number of pixels, and
     * each text or arrow that crosses a node, a fault's symbol or another text. The dots of messages move, and may
     * cross anything.
     */
    static final String FIND_PROBLEMS = """
            ((svg, minSize) => {
              const all = selector => [...svg.querySelectorAll(selector)].filter(each => each.getBoundingClientRect().width);
              const texts = all('text').filter(each => !each.closest('.message'));
              const nodes = all('.figure .body, .figure .square');
              const boxOf = element => { // The box of a text includes the space between lines.
                const {left, right, top, bottom, height} = element.getBoundingClientRect();
                return {left, right, top: top + height / 8, bottom: bottom - height / 8};
              };
              const isInBox = ({x, y}, box) => x > box.left && x < box.right && y > box.top && y < box.bottom;
              const isInNode = point => nodes.filter(node => node.isPointInFill(point.matrixTransform(node.getScreenCTM().inverse())));
              const problems = all('text').filter(each => parseFloat(getComputedStyle(each).fontSize) * each.getScreenCTM().a < minSize)
                .map(each => `too small: ${each.textContent}`);
              texts.forEach((text, i) => {
                const box = boxOf(text);
                texts.slice(i + 1).filter(other => (its => its.left < box.right && box.left < its.right && its.top < box.bottom && box.top < its.bottom)(boxOf(other)))
                  .forEach(other => problems.push(`${text.textContent} crosses ${other.textContent}`));
                const outline = [0, .2, .4, .6, .8, 1].flatMap(share => [box.top, box.bottom].map(y => new DOMPoint(box.left + share * (box.right - box.left), y)));
                outline.flatMap(isInNode).filter(node => node.parentNode !== text.parentNode)
                  .forEach(node => problems.push(`${text.textContent} crosses ${node.parentNode.ariaLabel}`));
              });
              for (const arrow of all('.arrow, .arrowhead')) {
                for (let length = 0; length < arrow.getTotalLength(); length += 3) {
                  const point = DOMPoint.fromPoint(arrow.getPointAtLength(length)).matrixTransform(arrow.getScreenCTM());
                  [...isInNode(point), ...[...texts, ...all('.link path')].filter(each => isInBox(point, boxOf(each)))]
                    .forEach(each => problems.push(`the arrow crosses ${each.textContent || each.parentNode.ariaLabel}`));
                }
              }
              return [...new Set(problems)].join('; ');
            })""";

    private static final int MIN_LESSON_FONT_SIZE_PX = 20;

    private RaftPictureAssertions() {}

    /** Waits until a lesson's Raft picture has no problem, in a window of 1280 by 720. Other pictures always pass. */
    static void awaitReadableLessonPicture(BrowserPage page) {
        page.awaitExpressionValue(
                "!document.querySelector('#drawing .figure') ? '' : %s(document.getElementById('drawing'), %d)"
                        .formatted(FIND_PROBLEMS, MIN_LESSON_FONT_SIZE_PX),
                "");
    }
}
